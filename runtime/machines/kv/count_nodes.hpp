// SPDX-License-Identifier: BSD-3-Clause
// The rows of the key-value store's count index.
// Internal header: it may change in any release.
#pragma once

#include "actors/state_machine.hpp"

#include <deque>

namespace quorate::kvs {

/// The root's row. A node's rows add 'c' (counts) or 'k' (keys) and its ID, since counts change far more often.
inline constexpr std::string_view count_index_prefix = "n";

/// Current rows, including those of deleted keys, and the live keys among them. Or a change of both.
struct key_tally {
  std::int64_t rows = 0;
  std::int64_t live = 0;

  key_tally& operator+=(const key_tally& other) {
    rows += other.rows;
    live += other.live;
    return *this;
  }
};

/// One child of a node: the keys from `first` up to the next child's.
struct count_child {
  std::string_view first;  ///< ignored in a node's first child, which begins where the node does
  std::uint64_t node = 0;  ///< 0: a range of current rows
  key_tally tally = {};
};
using count_children = std::vector<count_child>;

struct count_root {
  std::uint64_t node = 0;  ///< 0: the index has no keys yet
  std::uint64_t last_id = 0;
  std::optional<std::string> unindexed_from = std::string{};  ///< nothing: the index is complete
};

/// Both readers throw `damaged`.
[[nodiscard]] std::optional<count_root> read_count_root(const store_view& rows);
/// The children's keys point into `texts`. The result is never empty.
[[nodiscard]] count_children read_count_node(const store_view& rows, std::uint64_t id,
                                             std::deque<std::string>& texts);

void write_count_root(machine_state& rows, const count_root& root);
/// `with_keys`: false if only the tallies have changed.
void write_count_node(machine_state& rows, std::uint64_t id, std::span<const count_child> children,
                      bool with_keys);
void erase_count_node(machine_state& rows, std::uint64_t id);

[[nodiscard]] key_tally tally_of(std::span<const count_child> children);

}  // namespace quorate::kvs
