// SPDX-License-Identifier: BSD-3-Clause
// Keeps a group's replicas equal when its handlers differ, crash or are not deterministic.
#pragma once

#include "runtime/replica/batch_backlog.hpp"
#include "runtime/replica/batch_trial.hpp"
#include "runtime/replica/hang_watch.hpp"
#include "runtime/replica/release_sampler.hpp"
#include "runtime/replica/repeated_proposal.hpp"
#include "runtime/replica/replica_view.hpp"
#include "runtime/replica/result_agreement.hpp"
#include "runtime/replica/result_archive.hpp"

namespace quorate {

/// A part of the replica. It is idle until a member has announced its program.
/// Invariant: a batch with user code is executed directly only if all members have announced the group's program, this node has it,
/// and no call has crashed it there or alone. Otherwise the replica follows a record. While results are confirmed, so does a batch that
/// hands the state over to other members, which thus get only a state that a majority has had.
/// Source: docs/internals/programs.md.
class program_duties {
public:
  explicit program_duties(const replica_setup& setup);

  void recover(const journal_view& saved) { agreement_.votes().recover(saved); }
  /// At the start, and after a snapshot has replaced the state.
  void begin(const replica_view& group);
  /// Null while this part is idle.
  [[nodiscard]] const shared_programs& programs() const { return programs_; }

  // --- execution
  /// Tells on which batches a repair may run this node's handlers, after a snapshot at this index.
  [[nodiscard]] quarantine::replay_filter repair_filter(log_index snapshot);
  /// What to do with the next batch. `follow` without a record means to execute it. \pre no batch is running
  [[nodiscard]] result_agreement::advice next_step(const placed_batch& batch, const replica_view& group,
                                                   effects& o);
  /// Returns the work of the trial that `next_step` has asked for, which `finish_trial` follows. `awaited`: see executor::apply.
  [[nodiscard]] std::function<void()> begin_trial(batch_backlog& backlog, bool awaited,
                                                  const replica_view& group);
  void finish_trial(const replica_view& group, effects& o);
  /// After each batch, with its record. Returns whether a majority is known to have its result.
  [[nodiscard]] bool executed(payload record, log_index log_first, const replica_view& group, effects& o);
  /// False while the disk is nearly full. Then the journal takes only the records that this replica has followed.
  [[nodiscard]] bool has_room_for_records() const { return has_room_for_records_; }

  // --- messages
  /// Takes all kinds but CONFIRM, SUBSCRIBE and DIGESTS. The log begins at `log_first`.
  void on(node_id from, const wire::ResultExchange& msg, log_index log_first, const replica_view& group,
          effects& o);
  void take_rows(journal_rows rows, log_index log_first, const replica_view& group, effects& o);
  /// The node is about to stop, so another member should lead.
  void step_aside(const replica_view& group, effects& o);
  /// A peer's state has this wire::ProgramState::refused_below.
  void heard_refusals(log_index below) { refused_below_ = std::max(refused_below_, below); }

  // --- upkeep
  /// `backlog_end`: see batch_backlog.
  void tick(log_index backlog_end, const replica_view& group, effects& o);
  /// Frees the memory of a shard that is about to sleep.
  void rest();
  /// Returns a wire::ProgramCommand if this member's announcement is missing, and has not just been proposed.
  [[nodiscard]] std::optional<payload> take_announcement(const replica_view& group, time_point now);
  [[nodiscard]] bool lacks_announcement(const replica_view& group) const;
  /// Returns a wire::ProgramCommand while the state lacks a call that has crashed this member, and that another has executed.
  [[nodiscard]] std::optional<payload> take_crash_report(const replica_view& group, time_point now);
  /// Whether the group still counts this member's last program. A rolling restart must wait for that.
  [[nodiscard]] bool has_outdated_announcement(const replica_view& group) const;

  /// Takes the step of a move or a split that is due, if any, and returns it once a majority has confirmed the handlers' results
  /// up to now. A dispute is decided from its first batch, which a new member or a child would lack.
  [[nodiscard]] std::optional<wire::Change> step_once_confirmed(std::optional<wire::Change> due,
                                                                log_index confirmed, time_point now);

  // --- administrators
  void abort_slow_call() const { hangs_.abort("was aborted by an administrator"); }
  void force(log_index backlog_end, const replica_view& group, effects& o);
  /// Null while this part is idle. `winners`: see program_status.
  [[nodiscard]] std::shared_ptr<const program_status> status(std::optional<std::vector<node_id>> winners,
                                                             const replica_view& group, time_point now);

private:
  struct held_step {
    wire::Change change;
    log_index awaits;
    time_point until;
  };

  [[nodiscard]] result_agreement::situation situation(const replica_view& group) const;
  void serve(const result_archive::request& asked, log_index log_first, const replica_view& group,
             effects& o);
  void respond(const result_archive::response& found, log_index log_first, const replica_view& group,
               effects& o) const;
  void adopt(shared_programs programs, node_id self);
  [[nodiscard]] wire::ProgramAnnouncement own_announcement(const replica_view& group) const;
  /// The step for a batch that this node may execute by itself. Nothing if one of its calls has crashed a probe.
  [[nodiscard]] std::optional<result_agreement::advice> screen();
  [[nodiscard]] result_agreement::advice agree(const replica_view& group, effects& o);
  [[nodiscard]] result_agreement::advice advise_trial(trial_kind kind);

  program_settings own_;
  group_id group_;
  bool has_user_code_;
  shared_programs programs_;
  bool is_direct_ = true;  ///< `programs_` lets this node execute batches by itself
  bool is_stopping_ = false;
  std::optional<log_index> last_repair_snapshot_;

  result_agreement agreement_;
  std::optional<result_key> waiting_;  ///< the next batch, once it is known to need a record
  bool hands_over_ = false;  ///< that batch needs the votes of a majority; see executor::hands_over_state
  std::optional<std::uint64_t> confirming_;  ///< the output of the batch that follows a majority's result
  log_index refused_below_;                  ///< a batch below it may have a call that has crashed the others
  trial_kind trial_kind_ = trial_kind::none;
  std::optional<tried_result> screened_;  ///< of the next batch
  bool is_sampled_ = false;               ///< likewise
  release_sampler sampler_;
  std::shared_ptr<batch_trial> trial_;  ///< a running trial may outlive the replica
  result_archive archive_;
  bool has_room_for_records_ = true;
  hang_watch hangs_;
  log_index executed_alone_below_;  ///< the end of the last batch whose result may differ between members
  std::optional<held_step> held_step_;

  std::optional<wire::HandlerCall> crashed_in_;  ///< the call of the next batch that has crashed this node
  repeated_proposal crash_report_;
  time_point announce_at_{};
  duration announce_pause_{};
  std::shared_ptr<const program_status> quiet_status_;
};

}  // namespace quorate
