// SPDX-License-Identifier: BSD-3-Clause
// Owns a group's log and state machine on one node.
#pragma once

#include "actors/role.hpp"
#include "runtime/messages/execution_messages.hpp"
#include "runtime/replica/batch_backlog.hpp"
#include "runtime/replica/change_desk.hpp"
#include "runtime/replica/cluster_announcer.hpp"
#include "runtime/replica/command_intake.hpp"
#include "runtime/replica/cut_hold.hpp"
#include "runtime/replica/divergence_detector.hpp"
#include "runtime/replica/executed_log.hpp"
#include "runtime/replica/hash_schedule.hpp"
#include "runtime/replica/key_expiry_pace.hpp"
#include "runtime/replica/lag_meter.hpp"
#include "runtime/replica/postponed_messages.hpp"
#include "runtime/replica/progress_reporter.hpp"
#include "runtime/replica/read_path.hpp"
#include "runtime/replica/resting_clocks.hpp"
#include "runtime/replica/snapshot_staging.hpp"
#include "runtime/replica/state_watchers.hpp"
#include "runtime/shards/shard_view.hpp"

#include <deque>
#include <map>
#include <set>

namespace quorate {

class dispute_duties;
class effects_driver;
class majority_clock;
class program_duties;
class result_confirmation;

/// Numbers the batches that the protocol delivers, applies them once, answers who waits, serves reads and
/// sync.
/// Invariants: the state is the result of exactly the batches below `next`, in order; once a majority is
/// known to have another state at the same index, nobody is served from this one any more (quarantine), until a sound one
/// has taken its place. No role of an epoch runs here before all that lies below the epoch is durable here.
/// Durability: batches and the applied point are lazy: a majority has voted for them durably before they come
/// here, so what a crash takes can be learned again. What is told to others as durable is durable.
/// Source: docs/internals/architecture.md.
class replica {
public:
  using out = replica_out;
  using handles =
      messages<submission, withdraw, client_withdrawal, proposal_withdrawn, queries, drop_queries, delivered,
               reached, fell_behind, wire::Applied, wire::ReadPoint, fetch_log, apply_entries, begin_other,
               other_whole, state_hashed, watch_state, watch_clock, node_command, client_submission, newcomer,
               change_requests, node_stops, stepped_aside, shard_assignment, coordinator_view,
               courier_replies, batch_executed, wire::ResultExchange, program_request>;
  static constexpr role_kind kind = role_kind::replica;

  explicit replica(replica_setup setup);

  /// Rows for its space in the journal: where its log comes to `record.start()`, that epoch begins, by force, and no earlier one has
  /// roles any more.
  [[nodiscard]] static std::map<std::string, std::string> forced_rows(const wire::Epoch& record);
  /// The next index. \pre recovered
  [[nodiscard]] log_index stands_at() const { return next(); }
  /// Why this state serves nobody; empty: it does. \pre recovered
  [[nodiscard]] std::string quarantine() const { return quarantine_.reason(); }

  void recover(const journal_view& saved);
  /// For a stopped node: executes the batches that are logged and not yet executed. Returns the changes of the journal with
  /// which `recover` reaches the same position. The replica cannot be started afterwards. \pre recovered
  [[nodiscard]] std::vector<journal_op> execute_backlog(const journal_view& saved);
  void start(out& o);
  /// The roles of the newest epoch take commands now, where this node is a member.
  void adopt(const epoch_view& newest, out& o);
  /// The newest epoch. \pre recovered
  [[nodiscard]] const wire::Epoch& newest() const;
  using own_epoch = epoch_lifecycle::own_epoch;
  /// The epochs whose roles run from the start. \pre recovered
  [[nodiscard]] std::vector<own_epoch> epochs_to_run() const;
  /// All epochs below have no roles any more. \pre recovered
  [[nodiscard]] epoch_id retired_below() const { return epochs_.retired_below(); }

  void on(node_id from, const submission& msg, out& o);
  void on(node_id from, const client_submission& msg, out& o);
  void on(node_id from, const withdraw& msg, out& o);
  void on(node_id from, const client_withdrawal& msg, out& o);
  void on(node_id from, const proposal_withdrawn& msg, out& o);
  void on(node_id from, const queries& msg, out& o);
  void on(node_id from, const drop_queries& msg, out& o);
  void on(node_id from, const delivered& msg, out& o);
  void on(node_id from, const reached& msg, out& o);
  void on(node_id from, const fell_behind& msg, out& o);
  void on(node_id from, const wire::Applied& msg, out& o);
  void on(node_id from, const wire::ReadPoint& msg, out& o);
  void on(node_id from, const fetch_log& msg, out& o);
  void on(node_id from, const apply_entries& msg, out& o);
  void on(node_id from, const begin_other& msg, out& o);
  void on(node_id from, const other_whole& msg, out& o);
  void on(node_id from, const state_hashed& msg, out& o);
  void on(node_id from, const watch_state& msg, out& o);
  void on(node_id from, const watch_clock& msg, out& o);
  void on(node_id from, const node_command& msg, out& o);
  void on(node_id from, const newcomer& msg, out& o);
  void on(node_id from, const change_requests& msg, out& o);
  void on(node_id from, const node_stops& msg, out& o);
  void on(node_id from, const stepped_aside& msg, out& o);
  void on(node_id from, const shard_assignment& msg, out& o);
  void on(node_id from, const coordinator_view& msg, out& o);
  void on(node_id from, const courier_replies& msg, out& o);
  void on(node_id from, const batch_executed& msg, out& o);
  void on(node_id from, const wire::ResultExchange& msg, out& o);
  void on(node_id from, const program_request& msg, out& o);
  void on(journal_rows rows, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<replica>;

  [[nodiscard]] replica_view group() const {
    return {setup_,       state_,           epochs_, roster_, peers_, quarantine_, confirmation_.get(),
            is_disputed_, may_hide_events()};
  }
  [[nodiscard]] bool may_hide_events() const;

  // --- epochs
  [[nodiscard]] epoch_id epoch() const { return group().epoch(); }
  [[nodiscard]] bool is_member() const { return group().is_member(); }
  /// Where the log ends in the newest epoch.
  [[nodiscard]] cursor here() const;
  void count_members();
  /// Whether a role of the newest epoch has sent what is being taken.
  [[nodiscard]] bool counts(const out& o) const { return o.sender().epoch == epoch(); }
  /// After all that may have executed a seal.
  void mind_seal(out& o);
  void begin_epoch(out& o);
  void turn_away(out& o);
  void hear_of_epochs(node_id from, const wire::Applied& msg, out& o);
  void serve_desk(out& o);
  [[nodiscard]] wire::Applied progress() const;
  /// See replica_stats. A node without a vote hears from the members only, and relies on their word for the others.
  [[nodiscard]] std::uint64_t next_everywhere() const;
  void tell_progress(const std::vector<node_id>& to, wire::Applied msg, out& o);
  /// Sends the progress with a question; see question_numbers. A peer also answers whether it could run `protocol`.
  void ask_peers(const std::vector<node_id>& to, std::uint64_t number, out& o,
                 const std::string& protocol = {}, const std::map<std::string, std::string>& options = {});

  // --- shards, resting clocks and the effects of actors (replica_duties.cpp)
  void keep_awake(shard_sleep::work kind, out& o);
  /// Shows a peer's report, with any answer in it, to the shard's mover and the group's clock.
  void hear_for_duties(node_id from, const wire::Applied& msg, out& o);
  /// Reports progress to the reconciler, wakes the group if it has work, and proposes the next step of a move or a split.
  void serve_shard(out& o);
  void sleep_when_idle(out& o);
  /// Proposes the skips that are due, and releases the reads that have waited for one.
  void serve_clocks(out& o);
  [[nodiscard]] bool has_effects() const;
  [[nodiscard]] bool drives_effects() const;
  /// Tells the group's clock this node's time, and returns the clock.
  majority_clock& update_clock(const out& o);
  void ask_for_clocks(out& o);
  /// Runs due timers, and delivers messages.
  void serve_effects(out& o);
  /// The two halves of that. The first returns whether the second is due.
  [[nodiscard]] bool read_effects();
  void drive_effects(out& o);
  /// Proposes to erase handled events, or the data of erased keys, if that is due. Returns whether it may become due while the shard sleeps.
  bool trim_events(out& o);
  /// While the shard sleeps: wakes it if a timer is due soon, and sets the alarm otherwise.
  void watch_timers(out& o);

  /// Lets the idempotency keys age. \pre no batch is running
  void expire_keys(out& o);
  /// Ends a hold that lasts too long, and proposes the waiting commands again once it has ended.
  void serve_hold(out& o);

  // --- the members' programs (replica_programs.cpp)
  [[nodiscard]] bool has_programs() const;
  /// Returns the record that the batch follows, an empty one if this replica executes it, or nothing while it has to wait.
  [[nodiscard]] std::optional<payload> await_result(const placed_batch& entry, out& o);
  void ask_for_snapshot(out& o);
  /// Proposes this member's announcement and a dispute, and gives up a state that has lost one.
  void serve_programs(out& o);
  void tick_programs(out& o);
  /// Makes the protocol tell the other members of this node's batch at once, if their hashes will be needed.
  void hasten_confirmation(const placed_batch& entry, out& o);
  /// Shows the last batch to the parts for programs. It may take the receipts for other groups out of `results`.
  void note_result(node_id proposer, payload record, std::vector<outcome>& results, out& o);
  void request_repair(out& o);

  // --- the log and its execution (replica_execution.cpp)
  /// Whether the learner's deliveries and barriers continue the log.
  [[nodiscard]] bool follows_learner() const;
  /// Executes batches until one has to run on another thread.
  void run_backlog(out& o);
  /// Shows the running batch if it has ended, and goes on.
  void finish_batch(out& o);
  /// Does all that follows from a new state, whether a delivery, sync's entries or a snapshot led to it.
  void state_advanced(out& o);
  void answer_transfers(bool all, out& o);
  /// While a batch is running, keeps the message until its end, and returns true.
  template <class Message>
  [[nodiscard]] bool postpone(node_id from, const Message& msg) {
    if (state_.running())
      postponed_.add(from, msg);
    return state_.running();
  }
  void tick(out& o);
  void measure_lag(out& o);
  /// The part of a tick that needs the store or the machine. It waits for a running batch.
  void upkeep(out& o);
  /// Lets the waiting reads overtake a slow batch if they may; see read_probe.
  void probe_for_reads(out& o);
  void hear_probe(node_id from, const wire::ReadPoint& msg, out& o);

  /// Logs the batch that has just been executed, and answers its clients.
  void take_in(const placed_batch& entry, std::vector<outcome> results, time_point began, out& o);
  void log_handler_failures(out& o);
  /// Whoever looks at the rules beside the replica has these from now on.
  void tell_rules();
  void propose_now(propose fresh, out& o);
  /// Puts a secret for the group ahead of the first command for actors; see group_secret.hpp.
  void offer_secret(propose& fresh, out& o);
  /// `are_results`: they come from the state, and may have to wait for a confirmation.
  void answer(waiters::answers results, bool are_results, out& o);
  void propose_own(command_kind of_kind, payload body, out& o);
  void ask_for_barrier(const std::optional<barrier>& wanted, out& o);
  void open_barrier(out& o) { ask_for_barrier(reads_.pending().open(o.now()), o); }
  void release_reads(out& o);
  void run_queries(std::vector<query> list, out& o);
  /// Parts of a long batch come in from some member.
  [[nodiscard]] bool batches_arrive() const;
  void broadcast_progress(out& o);
  /// Sends the progress to every recipient and to this replica, now.
  void report_to_all(out& o);
  void take_other(log_index at, out& o);
  /// Continues from the snapshot at `at`, which the store has just installed.
  void load_replaced_state(log_index at, out& o);
  void trim(out& o);
  void ask_for_sync(out& o);
  void drop_state(out& o);
  void release_clients(out& o);
  void tell_news(out& o);
  /// Ends watches if this replica is stale, and lets waiting ones begin if it no longer is.
  void check_currency(out& o);
  void hash_own_state(out& o);
  void pass_on(out& o);
  void publish_stats(out& o);
  void compare_states(out& o);
  void enter_quarantine(log_index diverged, out& o);
  /// Tells the node's other roles about the quarantine.
  void stop_service(out& o);
  void advance_repair(out& o);
  void end_quarantine(out& o);
  [[nodiscard]] log_index next() const { return state_.point().next; }
  /// Who is told how far this replica is, but for itself.
  [[nodiscard]] const std::vector<node_id>& others() const { return roster_.recipients; }

  replica_setup setup_;
  std::uint64_t far_behind_;
  batch_execution state_;
  postponed_messages postponed_;
  bool upkeep_due_ = false;
  std::uint64_t thrown_ = 0;               ///< the executor's count after the last batch
  std::set<std::string> logged_failures_;  ///< of handlers, since `failures_logged_at_`
  time_point failures_logged_at_{};
  executed_log log_;
  batch_backlog backlog_;
  bool skips_deliveries_ = false;  ///< from a full backlog until the next fast-forward
  std::uint64_t generation_ = 0;   ///< of deliveries, as the learner begins; a fast-forward raises it

  command_intake intake_;
  read_path reads_;
  state_watchers watchers_;
  cut_hold cuts_;

  bool is_disputed_ = false;
  peer_progress peers_;
  std::uint64_t heard_everywhere_ = 0;  ///< the highest Applied::next_everywhere
  progress_reporter reports_;
  lag_meter lag_{setup_.self, setup_.timings.applied_every};
  divergence_detector divergence_;
  hash_schedule hashes_;
  quorate::quarantine quarantine_;
  snapshot_staging staging_;

  epoch_lifecycle epochs_;
  epoch_roster roster_;
  shared_rules told_rules_;
  change_desk desk_;
  cluster_announcer announcer_;
  shared_view beliefs_;  ///< in group 0: the reconciler's newest view, for `desk_`
  resting_clocks resting_{setup_.self};
  key_expiry_pace key_pace_;
  std::optional<shard_duties> shard_;
  std::shared_ptr<effects_driver> effects_;  ///< null unless the machine runs actors
  // These three are null unless the replica knows its program.
  std::shared_ptr<program_duties> programs_;
  std::shared_ptr<dispute_duties> disputes_;
  std::shared_ptr<result_confirmation> confirmation_;
  time_point snapshot_wanted_at_{};
};

}  // namespace quorate
