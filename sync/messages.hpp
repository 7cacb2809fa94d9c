// SPDX-License-Identifier: BSD-3-Clause
// What sync and replica of one node say to one another, and the places of sync's wire messages.
#pragma once

#include "actors/command.hpp"
#include "actors/disk_backed.hpp"
#include "actors/limits.hpp"
#include "actors/message.hpp"
#include "actors/store.hpp"
#include "actors/traffic.hpp"
#include "sync/sync.pb.h"

#include <functional>
#include <map>
#include <memory>
#include <optional>

namespace quorate {

/// A batch with its place.
struct placed_batch {
  epoch_id epoch;
  cursor at;
  batch value;
};

/// replica -> sync: this replica is behind and needs everything from `next` on; `ahead` are nodes that have
/// more, the best first (may be empty: any may).
struct catch_up {
  static constexpr std::string_view name = "catch_up";
  log_index next;
  std::vector<node_id> ahead;
  log_index until = {};  ///< what is known to be there; 0: nobody has said
  /// What each of these has to do besides, in steps that double; a node that is not named is as good as idle.
  std::map<node_id, std::uint32_t> burdens = {};
  bool whole = false;  ///< this replica's state is wrong: a whole one is wanted, whatever the logs have
  std::uint64_t bytes_per_second = 0;  ///< limits the transfer from now on; 0: no limit
  /// The nodes that have just reported to this replica, and that serve; nothing: unknown.
  std::optional<std::vector<node_id>> alive = std::nullopt;
};

/// replica -> sync: this one has told that it stands there, and has not moved since it last did.
struct peer_lags {
  static constexpr std::string_view name = "peer_lags";
  node_id peer;
  log_index next;
};

/// sync -> replica: what does your log have from here on, for this transfer?
struct fetch_log {
  static constexpr std::string_view name = "fetch_log";
  node_id peer;
  token transfer;
  log_index from;
  std::size_t bytes_max = limits::chunk_bytes_max;  ///< of its answer, where one entry has no more
  bool wait = false;    ///< where there is nothing yet: answer when there is. One at a time waits.
  bool state = false;   ///< a view of the state is wanted, whatever the log has
  bool beside = false;  ///< for the peer's spool: if the log is truncated, no snapshot follows
  bool hold = false;    ///< the peer still copies a view at `from`, so keep the log; there is no response
};

/// replica -> sync: this. Empty where the asked is no older than the log's end.
struct log_part {
  static constexpr std::string_view name = "log_part";
  node_id peer;
  token transfer;
  log_index from;
  std::vector<placed_batch> entries;
  log_index end;
};

/// replica -> sync: the log has been cut there; this frozen view has it all.
struct log_gone {
  static constexpr std::string_view name = "log_gone";
  node_id peer;
  token transfer;
  std::shared_ptr<const store_view> view;
  log_index at;                                    ///< batches that the view has applied
  std::uint64_t history = 0;                       ///< see wire::SnapshotPart
  std::function<state_size()> size = {};           ///< empty: unknown
  std::function<bool()> is_disk_nearly_full = {};  ///< empty: no
  std::shared_ptr<file_source> files = {};         ///< of the same state or a later one; may be null
};

/// sync -> replica: batches from `from` on, from a peer. Answered by `came_to`.
struct apply_entries {
  static constexpr std::string_view name = "apply_entries";
  token transfer;
  log_index from;
  std::vector<placed_batch> entries;
};

/// sync -> replica: a peer has a whole state for this one. Answered by `other_begun`.
struct begin_other {
  static constexpr std::string_view name = "begin_other";
  token transfer;
  log_index at = {};             ///< the snapshot's index
  std::uint64_t disk_bytes = 0;  ///< its size at the peer; 0: unknown
  bool ran_out = false;          ///< this transfer has already run out of space once
};

/// Whether a spool of this many bytes may grow. Until the snapshot is `installed`, the rest of it needs space too.
using spool_check = std::function<bool(std::uint64_t bytes, bool installed)>;

/// replica -> sync: write it here; much of it may be in the present one.
struct other_begun {
  static constexpr std::string_view name = "other_begun";
  token transfer;
  std::shared_ptr<other_state> other;
  std::shared_ptr<const store_view> own;
  /// Keeps the present state aside, for people to look at, and says what came of it; empty: there is no need to.
  std::function<std::string()> keep = {};
  spool_check may_spool = {};       ///< empty: the replica has no use for a spool
  bool state_dropped = false;       ///< the replica has erased its state to make room, and needs a snapshot
  std::uint64_t missing_bytes = 0;  ///< if not 0, the snapshot does not fit, and nothing may be written yet
  std::string obstacle = {};        ///< the cause and remedy of that; empty while space is being freed
  log_index next = {};              ///< where the replica stands
  std::shared_ptr<file_sink> files = {};  ///< an alternative to `other`; may be null
};

/// sync -> replica: the other state is whole, settled, and nobody's but the replica's from now on. Answered by `came_to`.
struct other_whole {
  static constexpr std::string_view name = "other_whole";
  token transfer;
  std::shared_ptr<other_state> other;  ///< null if the state has come as files; it then has no hash
  log_index at;
  std::uint64_t hash = 0;  ///< see hash_state
};

/// replica -> sync: that has been taken in. With no transfer's name: the replica stands there.
struct came_to {
  static constexpr std::string_view name = "came_to";
  token transfer;
  log_index next;
};

/// replica -> sync: this replica's state is not a majority's: nobody gets anything from it any more.
struct stop_serving {
  static constexpr std::string_view name = "stop_serving";
};

/// replica -> sync: it is again.
struct serve_again {
  static constexpr std::string_view name = "serve_again";
};

/// replica -> sync: what is the hash of this state?
struct hash_state {
  static constexpr std::string_view name = "hash_state";
  token id;
  std::shared_ptr<const store_view> view;
  log_index at;
};

/// sync -> replica: this: the sum over all pairs (sync/state_questions.hpp).
struct state_hashed {
  static constexpr std::string_view name = "state_hashed";
  token id;
  log_index at;
  std::uint64_t hash = 0;
  duration rested{};  ///< of the time that it took
};

/// The state of the snapshot transfer that a replica receives.
struct snapshot_progress {
  bool active = false;
  std::uint64_t done_bytes = 0;   ///< of keys and values that were copied or compared
  std::uint64_t total_bytes = 0;  ///< an estimate; 0: unknown
  std::optional<std::chrono::seconds> left = std::nullopt;  ///< an estimate
  std::uint32_t restarts = 0;       ///< how often the transfer had to continue from another snapshot
  std::uint64_t missing_bytes = 0;  ///< of disk space; if not 0, the transfer waits
  std::string obstacle = {};        ///< see other_begun
  bool state_dropped = false;

  bool operator==(const snapshot_progress&) const = default;
};

/// sync -> node: what has come of it since the start, for its status page.
struct sync_stats {
  static constexpr std::string_view name = "sync_stats";
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t wrong_parts = 0;  ///< damaged, and asked of another node
  std::size_t served = 0;         ///< nodes now
  node_id source;                 ///< whom this node gets from now; 0: nobody
  snapshot_progress snapshot = {};
};

QUORATE_LOCAL_MESSAGE(stop_serving, sync)
QUORATE_LOCAL_MESSAGE(catch_up, sync)
QUORATE_LOCAL_MESSAGE(fetch_log, replica)
QUORATE_LOCAL_MESSAGE(log_part, sync)
QUORATE_LOCAL_MESSAGE(log_gone, sync)
QUORATE_LOCAL_MESSAGE(apply_entries, replica)
QUORATE_LOCAL_MESSAGE(peer_lags, sync)
QUORATE_LOCAL_MESSAGE(begin_other, replica)
QUORATE_LOCAL_MESSAGE(other_begun, sync)
QUORATE_LOCAL_MESSAGE(other_whole, replica)
QUORATE_LOCAL_MESSAGE(serve_again, sync)
QUORATE_LOCAL_MESSAGE(hash_state, sync)
QUORATE_LOCAL_MESSAGE(state_hashed, replica)
QUORATE_LOCAL_MESSAGE(sync_stats, node)
QUORATE_LOCAL_MESSAGE(came_to, sync)

template <>
inline constexpr role_kind destination_of<sync::wire::Pull> = role_kind::sync;
template <>
inline constexpr role_kind destination_of<sync::wire::Credit> = role_kind::sync;
template <>
inline constexpr role_kind destination_of<with_payload<sync::wire::Entries>> = role_kind::sync;
template <>
inline constexpr role_kind destination_of<with_payload<sync::wire::SnapshotPart>> = role_kind::sync;
template <>
inline constexpr role_kind destination_of<sync::wire::NothingNewer> = role_kind::sync;

namespace sync {

/// What the sync roles of two members say to each other.
using wire_messages = messages<wire::Pull, wire::Credit, with_payload<wire::Entries>,
                               with_payload<wire::SnapshotPart>, wire::NothingNewer>;

}  // namespace sync

}  // namespace quorate
