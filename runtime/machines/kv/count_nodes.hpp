// SPDX-License-Identifier: BSD-3-Clause
// The rows of the key-value store's count index.
#pragma once

#include "actors/state_machine.hpp"

#include <deque>

namespace quorate::kvs {

/// The root's row. A node's rows add 'c' (counts) or 'k' (keys) and its ID, since counts change far more often.
/// Rows of pending notes add 'p' and their number.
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
  /// Rows of notes that a complete index has not applied yet, and their size.
  std::uint64_t note_rows = 0;
  std::uint64_t note_bytes = 0;
};

/// Changes of single keys.
using count_notes = std::vector<std::pair<std::string_view, key_tally>>;

/// \pre both numbers of `change` are -1, 0 or 1
void append_count_note(std::string& to, std::string_view key, key_tally change);
/// The keys point into `bytes`.
[[nodiscard]] count_notes decode_count_notes(std::string_view bytes);
/// Stores the notes in the root's next row. The caller writes the root.
void write_count_notes(machine_state& rows, count_root& root, std::string notes);
[[nodiscard]] std::string read_count_notes(const store_view& rows, const count_root& root);

/// All readers throw `damaged`.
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
