// SPDX-License-Identifier: BSD-3-Clause
// Keeps a diverged or damaged state out of service until it is repaired.
#pragma once

#include "actors/ensure.hpp"
#include "actors/journal.hpp"
#include "actors/outbox.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/log_server.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/replica_log.hpp"
#include "sync/messages.hpp"

#include <memory>
#include <optional>
#include <string>

namespace quorate {

/// Records that a replica's state must not serve clients, and runs the repair. A *diverged* state differs from a
/// majority's: the repair fetches a peer's snapshot and replays the local log on it, up to the replica's position.
/// A *damaged* state has been replaced by a placeholder (state_restore.hpp), and needs only a recent snapshot.
/// The class saves, reads and logs through `effects`. The replica sends the messages and installs the repaired state.
/// Invariants: repairs and restores happen only in quarantine; a repair has at most one journal read outstanding,
/// at its own position; there are at most `repairs_max` repairs per process.
/// Durability: entering and leaving are saved before any later `send`, so a restart does not end a quarantine.
class quarantine {
public:
  /// A non-deterministic state machine diverges after every repair, and needs an operator.
  static constexpr std::size_t repairs_max = 3;

  explicit quarantine(node_id self) : self_(self) {}

  /// Loads a saved quarantine from the replica's journal. An unreadable row is a fatal storage error.
  void recover(const journal_view& saved);
  /// Replaces `recover` if the store is a placeholder at `next`, which needs a state at `lowest` or later.
  void await_restore(log_index next, log_index lowest, bool dropped = false);
  /// The running replica has replaced its state at `next` with a placeholder, to make room for a snapshot. Its protocol
  /// roles go on, and the snapshot is installed without a restart. \pre !restoring() && (!active() || may_leave())
  void state_dropped(log_index next);
  /// Whether the placeholder was made for lack of space, and not because of damage.
  [[nodiscard]] bool dropped() const { return dropped_; }
  /// Whether the store is a placeholder since the start, so that the node restarts once it has a snapshot.
  [[nodiscard]] bool restarts() const { return restoring() && !still_votes_; }

  /// The state differs from a majority's at `diverged`, and last matched it at `agreed`. \pre !active()
  void enter(log_index diverged, log_index agreed, effects& o);
  /// Whether a repaired state may still end the quarantine.
  [[nodiscard]] bool may_leave() const { return active() && (repairs_ < repairs_max || was_sound_); }
  /// The earlier repairs no longer count towards the limit, unless one is needed now.
  void forget_repairs() { repairs_ = active() ? repairs_ : 0; }
  /// A repaired state has been installed at `next`. Ends the quarantine and returns true, unless the replay has
  /// diverged as well. \pre may_leave()
  [[nodiscard]] bool leave(log_index next, std::optional<log_index> diverged_again, effects& o);

  [[nodiscard]] bool active() const { return diverged_.has_value(); }
  /// Whether the store is a placeholder.
  [[nodiscard]] bool restoring() const { return restore_from_.has_value(); }
  /// The index at which the state diverged; nothing for a sound state or a placeholder.
  [[nodiscard]] std::optional<log_index> diverged_at() const {
    return restoring() ? std::nullopt : diverged_;
  }
  /// A sentence for clients and operators; empty if not active.
  [[nodiscard]] std::string reason() const;
  /// How much of the log below `next` peers may count as durably applied here.
  [[nodiscard]] log_index trusted(log_index next) const;

  /// The snapshot request to send now, if any: at most one a second, and only to peers with a usable state.
  [[nodiscard]] std::optional<catch_up> request_snapshot(log_index next, const peer_progress& peers,
                                                         time_point now);
  /// Starts a repair from a complete snapshot. `replay` is loaded, and writes to `state`. \pre active()
  /// If `may_replay` refuses a batch, the repair needs a newer snapshot.
  using replay_filter = std::function<bool(const executor& state, std::string_view batch)>;
  void begin_repair(token transfer, std::shared_ptr<other_state> state, std::unique_ptr<executor> replay,
                    replay_filter may_replay = {});
  void cancel_repair() { repair_.reset(); }
  [[nodiscard]] bool repairing() const { return repair_.has_value(); }

  /// How a repair has ended.
  struct repair_result {
    enum class kind : std::uint8_t {
      replayed,   ///< the state has reached the replica's position: install it, then call `leave`
      restored,   ///< the state can replace the placeholder: install it, and the node restarts
      abandoned,  ///< the snapshot is too old
    };
    kind what = kind::abandoned;
    token transfer;
    log_index at;        ///< the position of the repaired state
    shared_rules rules;  ///< its access rules
  };
  /// Replays the log up to `next`, from the server's cache and then by a journal read, whose result goes to
  /// `replay_read`. Returns nothing while that read is outstanding, or if there is no repair.
  [[nodiscard]] std::optional<repair_result> advance_repair(log_index next, const replica_log& log,
                                                            log_server& server, effects& o);
  /// Whether `part` was read for a repair rather than for a peer.
  [[nodiscard]] bool is_repair_read(const log_part& part) const;
  /// Replays the entries of a journal read, and ignores a stale one. Returns whether the repair can advance.
  [[nodiscard]] bool replay_read(const log_part& part, log_index next);

  void verify() const;

private:
  friend struct testing::spoil<quarantine>;

  struct repair {
    token transfer;
    std::shared_ptr<other_state> state;
    std::unique_ptr<executor> replay;
    std::optional<log_index> reading;  ///< the first index of the outstanding journal read
    replay_filter may_replay = {};
    bool is_refused = false;

    void apply(const placed_batch& entry);
  };

  [[nodiscard]] repair_result end_repair(repair_result::kind what, effects& o);

  node_id self_;
  std::optional<log_index> diverged_;      ///< set while active; for a placeholder, its position
  log_index agreed_;                       ///< the last index at which the state matched a majority's
  std::optional<log_index> restore_from_;  ///< the lowest index of a state that can replace the placeholder
  std::optional<repair> repair_;
  std::size_t repairs_ = 0;  ///< since the process started
  time_point requested_at_{};
  bool dropped_ = false;
  bool still_votes_ = false;  ///< the state was dropped by this process
  bool was_sound_ = false;    ///< and had not diverged
};

}  // namespace quorate
