// SPDX-License-Identifier: BSD-3-Clause
// Serves sync from a replica's log.
#pragma once

#include "actors/outbox.hpp"
#include "actors/role_limits.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/replica_log.hpp"
#include "sync/messages.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>

namespace quorate {

/// Answers what sync asks of the log: entries out of the journal, at most so many bytes at a time, or that the log has been
/// cut there.
class log_server {
public:
  explicit log_server(const role_limits& memory);

  /// Rows of the journal to be read; `rows` gets them.
  struct read {
    token id;
    std::string from;
    std::string to;
    std::size_t bytes_max = 0;
  };
  /// The log has lost the beginning of what is asked for.
  struct cut {};
  /// There is nothing yet; see `news`.
  struct later {};
  using answer = std::variant<log_part, read, cut, later>;
  [[nodiscard]] answer asked(const fetch_log& msg, const replica_log& log, log_index next);
  /// The question that waits for what has been applied since, if one does and anything has; it has to be asked again.
  [[nodiscard]] std::optional<fetch_log> news(log_index next);

  /// Keeps the log from `at` on for a peer that is sent a snapshot, which would otherwise need another one
  /// afterwards. The hold ends `replica.snapshot_holds_log_ms` after its last use, by default at once.
  void hold_for(node_id peer, log_index at, time_point now);
  /// The peer still copies the snapshot at `at`: extends its hold, or makes one.
  void renew_hold(node_id peer, log_index at, time_point now);
  /// Extends a peer's hold, if it has one, and moves it along with its reads. It trails them by more than can be in flight,
  /// since the peer may request those entries again.
  void advance_hold(node_id peer, log_index from, time_point now);
  /// The lowest index that is held, and that its peer has not passed durably. Holds below `first` cannot be served, and do not count.
  [[nodiscard]] std::optional<log_index> held_from(log_index first, const peer_progress& peers,
                                                   time_point now) const;
  /// Adds the holds to `needed`, the indices from which nodes need the log.
  [[nodiscard]] std::map<node_id, log_index> with_holds(std::map<node_id, log_index> needed, time_point now);

  /// A batch was applied: the last ones are served from memory.
  void applied(log_index at, placed_batch entry);
  /// Entries from there on, as many as a chunk holds; empty where they are not in memory.
  [[nodiscard]] std::vector<placed_batch> recent(log_index from, std::size_t bytes_max) const;

  /// What was read. The log may have been cut, or may not have been written, since the read was asked for: then the part
  /// ends before that. \returns nothing where nobody has asked for these rows
  struct found {
    log_part part;
    bool cut_since = false;
  };
  [[nodiscard]] std::optional<found> rows(journal_rows rows, log_index next);

private:
  struct fetch {
    node_id peer;
    token transfer;
    log_index from;
  };
  struct hold {
    log_index from;
    time_point until;
    std::deque<log_index> reads = {};  ///< the latest, whose entries may not have arrived
  };
  memory_share share_;
  std::size_t chunk_bytes_max_;
  std::size_t recent_max_;  ///< entries
  std::uint64_t fetches_ = 0;
  std::map<token, fetch> fetching_;  ///< reads of the journal under way
  std::optional<fetch_log> waiting_;
  std::deque<placed_batch> recent_;  ///< up to `recent_next_`
  log_index recent_next_;
  std::size_t recent_bytes_ = 0;
  duration hold_time_;
  std::map<node_id, hold> holds_;
};

}  // namespace quorate
