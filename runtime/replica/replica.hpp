// SPDX-License-Identifier: BSD-3-Clause
// Owns a group's log and state machine on one node.
#pragma once

#include "actors/link_account.hpp"
#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/role_limits.hpp"
#include "actors/traffic.hpp"
#include "balancers/messages.hpp"
#include "protocols/messages.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "runtime/messages/execution_messages.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/replica/change_desk.hpp"
#include "runtime/replica/cut_views.hpp"
#include "runtime/replica/divergence_detector.hpp"
#include "runtime/replica/epoch_lifecycle.hpp"
#include "runtime/replica/epoch_roster.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/feed_backlog.hpp"
#include "runtime/replica/flush_schedule.hpp"
#include "runtime/replica/group_threads.hpp"
#include "runtime/replica/hash_schedule.hpp"
#include "runtime/replica/log_server.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/pending_reads.hpp"
#include "runtime/replica/quarantine.hpp"
#include "runtime/replica/replay_check.hpp"
#include "runtime/replica/replica_log.hpp"
#include "runtime/replica/resting_clocks.hpp"
#include "runtime/replica/shard_duties.hpp"
#include "runtime/replica/waiters.hpp"
#include "runtime/replica/watch_currency.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "sync/messages.hpp"

#include <deque>
#include <map>
#include <set>

namespace quorate {

class effects_driver;

template <>
inline constexpr role_kind destination_of<wire::Applied> = role_kind::replica;
template <>
inline constexpr role_kind destination_of<wire::ReadPoint> = role_kind::replica;

struct replica_setup {
  std::vector<member>
      members;  ///< of the group's first epoch, as it was founded; so are protocol and options
  node_id self;
  epoch_id epoch;  ///< the first one
  boot_id boot = {};
  member seat = {};  ///< what the epoch's record is to say of this node; without a disk: nothing
  std::string protocol = {};
  std::map<std::string, std::string> options = {};
  /// Why this program cannot run a protocol with these options; empty: it can.
  std::function<std::string(const std::string& protocol, const std::map<std::string, std::string>& options)>
      cannot_run = {};
  std::vector<member> known = {};  ///< whom to ask for the log, beside the members
  std::shared_ptr<state_machine> machine;
  store* state = nullptr;  ///< outlives the replica
  node_timings timings;
  log_limits limits;
  session_limits sessions;
  role_limits memory{};
  bool users = false;  ///< as it was founded: everybody has to be allowed what he does
  /// Called with the rules of who may do what, whenever they are others. May be null.
  std::function<void(shared_rules)> rules_changed = {};
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();
  std::uint32_t level = level_implied;  ///< the feature level of the first epoch
  bool announces_cluster = false;  ///< of group 0, if the node has a reconciler: it gets `cluster_changed`
  std::optional<shard_replica_setup> shard = std::nullopt;  ///< set if the group is a shard
  /// Returns `protocol::barriers_max` of the protocol with this name. Null: one barrier at a time.
  std::function<std::size_t(const std::string& protocol)> barriers_max = {};
  bool checks_replay = true;                        ///< false if `machine` only stands in for the cluster's
  std::shared_ptr<execution_threads> threads = {};  ///< null: batches are executed in the replica's own steps
};

/// Numbers the batches that the protocol delivers, applies them once, answers who waits, serves reads and
/// sync.
/// Invariants: the state is the result of exactly the batches below `next`, in order; once a majority is
/// known to have another state at the same index, nobody is served from this one any more (quarantine), until a sound one
/// has taken its place. No role of an epoch runs here before all that lies below the epoch is durable here.
/// Durability: batches and the applied point are lazy: a majority has voted for them durably before they come
/// here, so what a crash takes can be learned again. What is told to others as durable is durable.
/// Source: docs/architecture.md.
class replica {
public:
  using out = outbox<propose, withdraw_proposal, step_aside, fast_forward, forget, barrier, outcomes,
                     withdrawn, read_job, query_results, wire::Applied, wire::ReadPoint, catch_up, log_part,
                     log_gone, came_to, other_begun, peer_lags, hash_state, replica_stats, replica_load,
                     ready, client_outcomes, quarantined, stop_serving, serve_again, state_moved, clock_moved,
                     handover, epoch_began, record_changed, epochs_retired, not_a_member, client_replies,
                     cluster_changed, shard_progress, shard_sleeps, client_requests, keyspace_requests>;
  using handles =
      messages<submission, withdraw, client_withdrawal, proposal_withdrawn, queries, drop_queries, delivered,
               reached, fell_behind, wire::Applied, wire::ReadPoint, fetch_log, apply_entries, begin_other,
               other_whole, state_hashed, watch_state, watch_clock, node_command, client_submission, newcomer,
               change_requests, node_stops, stepped_aside, shard_assignment, coordinator_view,
               courier_replies, batch_executed>;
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
  void on(journal_rows rows, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<replica>;

  static constexpr timer_tag next_barrier_timer{2};
  static constexpr timer_tag probe_timer{3};
  static constexpr timer_tag hold_timer{4};
  static constexpr timer_tag wake_up_alarm{40};
  static constexpr timer_tag effects_timer{41};
  static constexpr timer_tag effects_alarm{42};
  static constexpr timer_tag cut_views_alarm{43};

  struct question {
    node_id from;
    token id;  ///< the edge's; none: an external client asks
    std::vector<command_id> ids;
    std::string by = {};                     ///< the external client
    std::vector<command_id> unstamped = {};  ///< of `ids`: withdrawn before the proposer got them
  };
  /// To who has asked: these could be taken back.
  void tell_taken(const question& asked, std::vector<command_id> taken, out& o) const;
  void take_back(question asked, out& o);

  // --- epochs
  [[nodiscard]] epoch_id epoch() const { return epoch_id{newest().number()}; }
  /// A shard's replica that returns to a node replays epochs in which an erased one has voted. It is no member of those.
  [[nodiscard]] bool is_member() const { return epochs_.votes_in(newest()); }
  /// Whether this node has no vote, and follows all the same.
  [[nodiscard]] bool follows() const;
  /// And is not about to become a member.
  [[nodiscard]] bool only_follows() const;
  /// Where this replica stands in the newest epoch.
  [[nodiscard]] cursor here() const;
  /// To the roles of the newest epoch.
  [[nodiscard]] aim to_epoch() const { return {std::nullopt, epoch()}; }
  void force_where_due(const std::optional<wire::Epoch>& record);
  void count_members();
  /// Whether a role of the newest epoch has sent what is being taken.
  [[nodiscard]] bool counts(const out& o) const { return o.sender().epoch == epoch(); }
  /// After all that may have executed a seal.
  void mind_seal(out& o);
  void begin_epoch(out& o);
  void turn_away(out& o);
  [[nodiscard]] payload why_moved() const;
  void hear_of_epochs(node_id from, const wire::Applied& msg, out& o);
  void serve_desk(out& o);
  [[nodiscard]] wire::Applied progress() const;
  void tell_progress(std::vector<node_id> to, wire::Applied msg, out& o);

  // --- shards (replica_shards.cpp)
  void announce_cluster(out& o);
  /// At a non-member of group 0: whether the members are silent while it still routes or holds shards. They
  /// report only to the cluster's nodes, so a node that was removed while it was cut off has to ask them.
  [[nodiscard]] bool may_have_been_removed(time_point now) const;
  void keep_awake(shard_sleep::work kind, out& o);
  void hear_shard_peer(node_id from, const wire::Applied& msg, out& o);
  /// Reports progress to the reconciler, wakes the group if it has work, and proposes the next step of a move.
  void serve_shard(out& o);
  void sleep_when_idle(out& o);

  // --- resting clocks of a shard (replica_clocks.cpp)
  [[nodiscard]] bool may_skip_clocks() const;
  void observe_clocks(out& o);
  [[nodiscard]] std::vector<command> commands_of(const std::vector<resting_clocks::skip>& skips);
  /// Puts the commands that make resting clocks run in front of a proposal.
  void resume_clocks(propose& fresh, out& o);
  /// Keeps a linearizable read back until the clocks have caught up. Returns whether it did.
  [[nodiscard]] bool hold_for_clocks(const query& read, out& o);
  /// Proposes the skips that are due, and releases the reads that have waited for one.
  void serve_clocks(out& o);
  /// Before sleeping: sets the alarm for the next skip.
  void set_wake_up(out& o);

  // --- time, timers and messages of replicated actors (replica_effects.cpp)
  void start_effects(out& o);
  [[nodiscard]] bool has_effects() const;
  /// Gives the commands for actors their time. While that is unknown, it moves them to `unstamped_`.
  void stamp(propose& fresh, out& o);
  void ask_for_clocks(out& o);
  void hear_clock(node_id from, const wire::Applied& msg, out& o);
  /// Proposes commands that have waited for the time, runs due timers, and delivers messages.
  void serve_effects(out& o);
  /// While the shard sleeps: wakes it if a timer is due soon, and sets the alarm otherwise.
  void watch_timers(out& o);
  /// Returns the state for queries, with the time that they see.
  [[nodiscard]] std::shared_ptr<const store_view> view_for_queries(const out& o);

  // --- consistent cuts (replica_cuts.cpp)
  /// Takes, renews and frees views as the batch that has just been executed demands.
  void update_cut_views(out& o);
  void expire_cut_views(out& o);
  /// Ends a hold that lasts too long, and proposes the waiting commands again once it has ended.
  void serve_hold(out& o);
  /// Passes the query to the reader with the view of its cut. Returns false if it is not about one.
  [[nodiscard]] bool read_cut(const query& q, out& o);

  // --- execution on another thread (replica_execution.cpp)
  struct running_batch;
  using step = std::function<void(replica&, out&)>;
  /// Steps about clients' commands go before the others. At a replica that lags, a command would otherwise wait for the
  /// queued batches twice: to be proposed, and to be executed.
  enum class step_kind : std::uint8_t { command, delivery, other };
  template <class Message>
  [[nodiscard]] static constexpr step_kind kind_of_step() {
    if (std::is_same_v<Message, submission> || std::is_same_v<Message, client_submission> ||
        std::is_same_v<Message, withdraw> || std::is_same_v<Message, client_withdrawal>)
      return step_kind::command;
    return std::is_same_v<Message, delivered> ? step_kind::delivery : step_kind::other;
  }
  struct deferred_step {
    step run;
    role_address sender;
    std::size_t bytes = 0;
    step_kind what = step_kind::other;
  };
  /// The read that this replica makes after a start, before it answers probes. The feed never uses this token.
  static constexpr token first_read{std::uint64_t{1} << 62};

  /// Executes the next batch, and returns true. Or hands it to another thread, returns false, and calls `then` afterwards.
  [[nodiscard]] bool execute(const placed_batch& entry, step then, out& o);
  [[nodiscard]] bool is_quick(const batch& value) const;
  void start_batch(const placed_batch& entry, step then, out& o);
  /// If the batch has ended and need not be held, shows its results and takes the deferred steps.
  void finish_batch(out& o);
  /// While a batch runs elsewhere, keeps a message until it has ended, and returns true.
  template <class Message>
  [[nodiscard]] bool defer(node_id from, const Message& msg, out& o, std::size_t bytes = 0) {
    if (running_)
      defer_step([from, msg](replica& self, out& later) { self.on(from, msg, later); }, o, bytes,
                 kind_of_step<Message>());
    return running_ != nullptr;
  }
  /// The same for a message whose sender copes with its loss. It is dropped if too much waits.
  template <class Message>
  [[nodiscard]] bool defer_or_drop(node_id from, const Message& msg, out& o) {
    return running_ && (is_backlog_full() || defer(from, msg, o, wire_size(msg)));
  }
  /// The same for a delivery. Those that do not fit are requested again later.
  [[nodiscard]] bool defer_delivery(node_id from, const delivered& msg, out& o);
  /// The same for a timer, except for the parts that need no executor.
  [[nodiscard]] bool defer_timer(timer_tag tag, bool is_tick, out& o);
  void defer_step(step run, const out& o, std::size_t bytes = 0, step_kind what = step_kind::other);
  [[nodiscard]] bool is_backlog_full() const;
  /// False only while sync's entries are executed after one that has changed the epoch record.
  [[nodiscard]] bool takes_reads() const;
  /// Lets the waiting reads overtake a slow batch if they may; see read_probe.
  void probe_for_reads(out& o);
  void hear_probe(node_id from, const wire::ReadPoint& msg, out& o);
  [[nodiscard]] std::vector<node_id> other_members() const;
  /// While a batch runs elsewhere, these three and `newest` describe the state before it.
  [[nodiscard]] const applied_point& point() const;
  [[nodiscard]] shared_rules rules() const;
  [[nodiscard]] std::shared_ptr<const store_view> state_view() const;
  /// \pre no batch runs elsewhere
  [[nodiscard]] executor& idle_executor() const;

  /// Logs the batch that has just been executed, and answers its clients.
  void take_in(const placed_batch& entry, std::vector<outcome> results, time_point began, out& o);
  /// Executes those entries that follow the state. `before`: the next index when they arrived.
  void apply_from(const std::shared_ptr<const apply_entries>& msg, log_index before, out& o);
  /// Whether it has to be proposed: not known here, neither waiting nor executed; what is known goes to
  /// `known`.
  [[nodiscard]] bool expect(waiters::waiter&& who, std::vector<outcome>& known);
  /// What older programs can read, where there are some.
  [[nodiscard]] command as_ordered(const command& given) const;
  /// Why it cannot be ordered now; nothing where it can.
  [[nodiscard]] std::optional<outcome> refuse(const command& c) const;
  /// Whoever looks at the rules beside the replica has these from now on.
  void tell_rules();
  void propose_now(propose fresh, out& o);
  void answer(waiters::answers results, out& o);
  void answer_from_sessions(out& o);
  void ask_for_barrier(const std::optional<barrier>& wanted, out& o);
  /// Tells the pending reads the protocol's limit and the current round trips.
  void update_read_links();
  /// How long a barrier may stay open before it is requested again.
  [[nodiscard]] duration barrier_timeout() const;
  /// At an observer: the member to ask for the read point of this barrier.
  [[nodiscard]] node_id read_point_source(token id, time_point now);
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
  // --- snapshots and disk space (replica_staging.cpp)
  /// Lowers `droppable` to what the receivers of snapshots still need, if there is room for that.
  [[nodiscard]] log_index keep_for_snapshots(log_index droppable, time_point now);
  /// Decides whether the snapshot fits, and drops this replica's state if that is necessary and safe.
  void make_room(disk_backed& disk, const begin_other& msg, other_begun& answer, out& o);
  /// Why this replica's state must not be dropped for a snapshot at `at`; empty if it may.
  [[nodiscard]] std::string why_state_stays(log_index at, time_point now) const;
  void drop_state(out& o);
  void release_clients(out& o);
  void tell_news(out& o);
  /// Ends watches if this replica is stale, and lets waiting ones begin if it no longer is.
  void check_currency(out& o);
  /// Sends the feed its view if this read, whose barrier is reached, is the feed's. \returns whether it is
  bool answer_feed_read(token id, out& o);
  void hash_own_state(out& o);
  void pass_on(out& o);
  void flush_when_due(out& o);
  void publish_stats(out& o, std::chrono::seconds stalled_for = {});
  void compare_states(out& o);
  void enter_quarantine(log_index diverged, out& o);
  /// Tells the node's other roles about the quarantine.
  void stop_service(out& o);
  void advance_repair(out& o);
  void end_quarantine(out& o);
  [[nodiscard]] log_index next() const { return point().next; }
  /// Who is told how far this replica is, but for itself.
  [[nodiscard]] const std::vector<node_id>& others() const { return roster_.recipients; }

  replica_setup setup_;
  std::uint64_t far_behind_;
  std::shared_ptr<executor> executor_;      ///< a running batch may outlive the replica
  std::shared_ptr<running_batch> running_;  ///< null unless a batch runs elsewhere
  std::deque<deferred_step> deferred_;      ///< commands first, and otherwise in the order of arrival
  std::size_t deferred_bytes_ = 0;
  std::size_t deferred_delivery_bytes_ = 0;
  bool drops_deliveries_ = false;  ///< until the deferred fast-forward
  bool tick_deferred_ = false;
  std::size_t executed_in_step_ = 0;
  std::uint64_t thrown_ = 0;  ///< the executor's count after the last batch
  std::size_t sessions_ = 0;  ///< as last published
  /// A barrier was reached since the start, so the state is not behind any that an earlier process has shown.
  bool passed_barrier_ = false;
  std::uint64_t probes_ = 0;
  replay_check replay_{*setup_.machine};
  replica_log log_;
  waiters waiting_;

  std::uint64_t generation_ = 0;  ///< of deliveries, as the learner begins; a fast-forward raises it

  pending_reads reads_;
  /// Of nodes that follow: their questions, by the ids under which they wait among the reads.
  std::map<token, std::pair<node_id, wire::ReadPoint>> points_;
  std::uint64_t point_count_ = 0;
  token point_requested_;  ///< at an observer: the barrier of its last request
  /// At a node that follows: what a member has answered, for the barrier that is open.
  std::optional<std::pair<token, log_index>> point_;

  std::map<token, question> withdrawing_;  ///< asked of the proposer
  std::uint64_t questions_ = 0;

  peer_progress peers_;
  flush_schedule flushes_;
  log_server log_server_;                   ///< for sync
  std::optional<watch_state> watched_;      ///< by the feed
  std::optional<watch_clock> clock_asked_;  ///< by the timekeeper
  watch_currency currency_;
  feed_backlog backlog_;
  divergence_detector divergence_;
  hash_schedule hashes_;
  quorate::quarantine quarantine_;
  std::weak_ptr<other_state> staged_;  ///< the snapshot that sync is copying
  log_index staged_at_;
  time_point room_wanted_at_{};  ///< when the first one was offered, or the state was last dropped for one
  log_index marked_;             ///< the log is durable up to here
  log_index told_;               ///< last told to others as applied
  time_point told_at_{};
  log_index forgotten_;
  bool leftover_ = false;  ///< the journal has rows that the recovered log does not
  bool forced_ = false;  ///< and others that it does not have either, since an epoch was begun by force there
  time_point told_followers_at_{};

  epoch_lifecycle epochs_;
  epoch_roster roster_;
  shared_rules told_rules_;
  change_desk desk_;
  cluster_changed announced_;
  shared_view beliefs_;  ///< in group 0: the reconciler's newest view, for `desk_`
  resting_clocks resting_{setup_.self};
  std::optional<log_index> clocks_observed_at_;
  std::vector<query> held_reads_;  ///< see hold_for_clocks
  time_point held_until_{};
  std::optional<shard_duties> shard_;
  std::uint64_t shard_changes_ = 0;          ///< proposed since the start
  std::shared_ptr<effects_driver> effects_;  ///< null unless the machine runs actors
  std::vector<command> unstamped_;           ///< in the order of arrival; see `stamp`
  cuts::views cut_views_;
  cuts::State cut_;             ///< the executor's, as `serve_hold` has last seen it
  time_point hold_ends_at_{};   ///< when this replica proposes to end the hold
  unsigned hold_expiries_ = 0;  ///< how often it has
  /// Commands that were proposed again after a hold. The withdrawal of one copy says nothing about the other.
  std::set<command_id> proposed_twice_;
};

}  // namespace quorate
