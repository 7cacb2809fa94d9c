// SPDX-License-Identifier: BSD-3-Clause
// The position of a watch of a whole keyspace.
#pragma once

#include "actors/errors.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// A keyspace's ID, and for each shard the last revision that a watch has delivered completely.
/// Its text is the same in the C++ client, the Python client and the CLI, and users store it, so the format must not change:
/// the ID, the revisions separated by dots, and the 32-bit FNV-1a hash of both, joined by dashes.
class keyspace_cursor {
public:
  /// An empty cursor, which has no shards and no text.
  keyspace_cursor() = default;
  keyspace_cursor(std::uint64_t keyspace_id, std::vector<std::int64_t> revisions);

  /// Reverses `text`, and ignores white space around it. Throws std::invalid_argument if the text is damaged.
  [[nodiscard]] static keyspace_cursor parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  [[nodiscard]] bool empty() const { return revisions_.empty(); }
  [[nodiscard]] std::uint64_t keyspace_id() const { return keyspace_id_; }
  [[nodiscard]] std::uint32_t shards() const { return static_cast<std::uint32_t>(revisions_.size()); }
  [[nodiscard]] std::int64_t revision(std::uint32_t shard) const { return revisions_.at(shard); }

  /// Moves a shard's position forward to `revision`. Returns false if it is already there or beyond.
  bool advance(std::uint32_t shard, std::int64_t revision);
  /// Adapts the cursor to its keyspace's current number of shards: each revision goes to the shard's descendants.
  /// Fails, and changes nothing, with no_such_keyspace for another ID, and with compacted for a number that doubling does not
  /// reach. \pre not empty
  [[nodiscard]] status fit(std::uint64_t keyspace_id, std::uint32_t shards);

  friend bool operator==(const keyspace_cursor&, const keyspace_cursor&) = default;

private:
  std::uint64_t keyspace_id_ = 0;
  std::vector<std::int64_t> revisions_;
};

}  // namespace quorate
