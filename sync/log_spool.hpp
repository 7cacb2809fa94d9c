// SPDX-License-Identifier: BSD-3-Clause
// Saves the log that follows a snapshot while the snapshot is being copied.
#pragma once

#include "actors/journal.hpp"
#include "sync/contract.hpp"

#include <map>
#include <optional>
#include <vector>

namespace quorate::sync {

/// Fetches the log from a snapshot's index on, under a token of its own, and saves each chunk as a row of the sync role's
/// journal. However long the copy takes, the replica can then continue from the snapshot.
/// Invariant: the rows hold the batches of [first, next) without a gap, except those that were replayed.
/// Durability: none. A start erases the rows, since the cluster may have been recovered to another history meanwhile.
class log_spool {
public:
  using chunk = with_payload<wire::Entries>;

  log_spool(node_id self, boot_id boot) : self_(self), boot_(boot) {}

  void recover(const journal_view& saved);
  /// Begins to spool at `first`. The existing spool stays if it contains that index or ends there.
  void begin(log_index first, node_id source, effects& o);
  /// Stops, and erases the rows.
  void discard(effects& o);

  /// Whether there is a source that may still have the next entries.
  [[nodiscard]] bool fetches() const { return source_.has_value(); }
  /// Whether a message with this token is a response to the spool.
  [[nodiscard]] bool owns(std::uint64_t id) const { return fetches() && id == id_.value; }
  [[nodiscard]] bool has(log_index index) const { return first_ <= index && index < next_; }
  /// Saved since `begin`.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  /// Requests further entries, unless a request is outstanding that is younger than `patience`. \pre fetches()
  void poll(std::size_t chunk_bytes, duration patience, strategy_out& o);
  /// Saves a chunk. `wants_more`: whether the source may send another. \pre its checksum is right
  void take(node_id from, const chunk& msg, bool wants_more, strategy_out& o);
  void nothing_newer(node_id from);
  /// The source's log no longer has the next entry.
  void truncated_at(node_id from);

  /// Erases the chunks below `from`, and reads the next ones; the rows go to `chunks_in`. \pre has(from)
  void read(log_index from, std::size_t bytes_max, effects& o);
  /// The chunks of the last read, up to the first that cannot be decoded; nothing if the rows are of an earlier read.
  [[nodiscard]] std::optional<std::vector<chunk>> chunks_in(const journal_rows& rows) const;

private:
  void save(const chunk& msg, effects& o);

  node_id self_;
  boot_id boot_;
  std::uint64_t serial_ = 0;  ///< numbers tokens, reads and rows
  token id_;
  token read_;
  log_index first_;
  log_index next_;
  std::uint64_t bytes_ = 0;
  bool has_rows_ = false;
  std::optional<node_id> source_;
  std::size_t chunk_bytes_ = 0;
  std::optional<time_point> waiting_since_;
  std::uint32_t silences_ = 0;
  std::map<std::uint64_t, chunk> early_;  ///< by the index they begin at
};

}  // namespace quorate::sync
