// SPDX-License-Identifier: BSD-3-Clause
// A simulated node: its disk, its roles, and everything that can happen to it.
#pragma once

#include "actors/group_clock.hpp"
#include "runtime/node/journal_backlog.hpp"
#include "runtime/observe/status_board.hpp"
#include "tests/harness/checks/shard_checks.hpp"
#include "tests/harness/core/assembly.hpp"
#include "tests/harness/core/sim_context.hpp"
#include "tests/harness/sim/sim_disk.hpp"
#include "tests/harness/sim/sim_role.hpp"

#include <deque>
#include <unordered_map>

namespace quorate::testing {

/// What a node needs of the rest of the cluster.
class sim_cluster {
public:
  virtual ~sim_cluster() = default;
  virtual void transmit(const origin& from, node_id to, const role_address& role, const box& message) = 0;
  virtual void to_client(node_id at, const box& message) = 0;
  virtual void stopped(node_id node) = 0;
  /// A replica has told its node of this record.
  virtual void learn(const wire::Epoch&) {}
  /// A replica has proposed this; it may be ordered from now on.
  virtual void may_change(const wire::Change&) {}
  /// The node has created a shard replica, or begins to erase one.
  virtual void replicas_change(node_id) {}
};

/// A node that crashes, restarts, freezes and loses its disk.
/// Invariant: nothing of an earlier start happens after a crash, except what the disk has kept.
class sim_node : public role_runner, public shard_runner, public role_home {
public:
  sim_node(node_setup setup, assembler make, sim_context& around, sim_cluster& cluster, std::uint64_t seed);

  [[nodiscard]] node_id id() const { return setup_.self; }
  [[nodiscard]] bool alive() const { return alive_; }
  [[nodiscard]] bool wiped() const { return wiped_; }
  /// Whether its last start was ended by its own disk.
  [[nodiscard]] bool died_of_disk() const { return dying_; }
  /// Whether its replica has said that it serves nobody, since the last start.
  [[nodiscard]] bool quarantined() const { return quarantined_; }
  /// How often it has entered quarantine.
  [[nodiscard]] std::uint64_t quarantines() const { return quarantines_; }
  /// Whether its cluster has ever been founded, as far as its disk tells.
  [[nodiscard]] bool was_founded() const { return was_founded_; }
  /// The highest index that any of its replicas has come to, on whichever disk.
  [[nodiscard]] log_index furthest() const { return furthest_; }
  /// Of the group's epochs that have roles here the first one.
  [[nodiscard]] std::optional<epoch_id> oldest_epoch(group_id group = {}) const;
  /// Whether it has ever executed both a change of the shard map and its own admission to the cluster.
  [[nodiscard]] bool knows_keyspaces() const { return knows_keyspaces_; }
  [[nodiscard]] bool asleep(group_id group) const;
  [[nodiscard]] std::uint64_t life() const { return life_; }
  [[nodiscard]] const sim_disk& disk() const { return *disk_; }
  /// Why `/readyz` would fail; empty if the node is ready. \pre scenario::checks_service
  [[nodiscard]] std::string readiness_fault() const;

  /// \pre can_start()
  void start();
  /// `survives`: percent of the unsynced writes that its disk keeps; nothing: drawn.
  void crash(std::optional<std::uint64_t> survives = std::nullopt);
  /// Crashes, and loses its disk. Starts nothing.
  void wipe();
  /// Its disk goes on alone from the next start on, as an operator has it. \pre it does not run
  wire::Epoch force(std::uint64_t lineage);
  void freeze();
  void thaw();
  /// For how long it has been frozen or its clock has stood, in all its life.
  [[nodiscard]] duration stood_still() const;
  void slow_down(double factor) { slowness_ = factor; }
  void slow_disk(duration longer) { sync_extra_ = longer; }
  void slow_executor(duration longer) { command_extra_ = longer; }
  /// Counted, since faults may overlap.
  void hang_disk() { ++disk_hung_; }
  void release_disk();
  void break_disk() { disk_broken_ = true; }
  /// Counted, since faults may overlap.
  void fill_disk() { ++disk_full_; }
  void free_disk() { --disk_full_; }
  /// Below its reserve, and above it again. Counted too.
  void run_low();
  void have_room();
  /// Its disk is at the reserve once the shards' stores have `bytes`, and exhausted at half as much again. Nothing: it is
  /// unlimited.
  void limit_disk(std::optional<std::uint64_t> bytes);
  /// It could not even save that it starts.
  [[nodiscard]] bool can_start() const {
    return !alive_ && disk_full_ == 0 && disk_hung_ == 0 && !switched_off_;
  }
  /// Crashes, and cannot start until `switch_on`.
  void switch_off();
  void switch_on() { switched_off_ = false; }
  [[nodiscard]] bool switched_off() const { return switched_off_; }
  /// From its next start on it runs the current program.
  void upgrade() { setup_.level = level_newest; }
  void jump_clock(duration ahead) { clock_offset_ += ahead; }
  void move_calendar(duration ahead) { calendar_error_ += ahead; }
  /// Its clock shows the same time for this long, and then goes on from there.
  void stop_clock(duration lasts);
  /// No fault of its own any more; it may still be down.
  void recover();

  /// A message from the network, addressed as its sender would.
  void receive(const origin& from, const role_address& role, const box& message);
  /// From the client at this node's gateway. \returns false where nothing listens
  bool from_client(const box& message);

  void run(std::unique_ptr<any_role> role, const role_identity& identity) override;
  void adopt(const role_identity& identity) override;
  void retire(group_id group, epoch_id below) override;
  void restart() override;
  [[nodiscard]] store& open_store(group_id group) override;
  void erase_group(group_id group, bool set_aside) override;
  void set_asleep(group_id group, bool asleep) override;
  void set_paused(group_id group, bool paused) override;
  /// Stores a snapshot durably, for the restore that names `id`.
  void upload(std::uint64_t id, const shard_snapshot& snapshot) { disk_->uploads()[id] = snapshot; }
  /// An operator's wish. \returns false where there is no replica
  bool ask(const change_request& request);
  /// Tells its replica that its process is about to end.
  void ask_to_stop();
  /// It begins as a node that belongs to nothing.
  void be_spare() { wiped_ = true; }

private:
  class simulated_threads;
  /// See scenario::execution_max.
  [[nodiscard]] std::shared_ptr<execution_threads> threads_of(group_id group);
  [[nodiscard]] bool has_threads() const;
  void update_board(const box& message);
  void settle_number();

  struct waiting {
    std::uint64_t written;
    role_address role;
    std::uint64_t serial;
    std::uint64_t ticket;
    std::function<void()> then = {};  ///< if set, it is the runner that waits, not a role
  };
  struct timer {
    role_address role;
    std::uint64_t serial = 0;
    timer_tag tag;
    std::uint64_t generation = 0;
    time_point due{};  ///< on `hosted_group::timer_clock`
  };
  using mailbox_pair = std::pair<role_address, role_kind>;  ///< the recipient and the sender's kind
  struct address_hash {
    std::size_t operator()(const role_address& at) const {
      return std::size_t{at.group.value} << 32 ^ at.epoch.value << 8 ^ static_cast<std::size_t>(at.role);
    }
    std::size_t operator()(const mailbox_pair& pair) const {
      return (*this)(pair.first) ^ static_cast<std::size_t>(pair.second) << 24;
    }
  };
  /// What the node keeps for group 0 and for each shard replica.
  struct hosted_group {
    watched_store* state = nullptr;
    /// The number of a write that is to bring the log on the disk up to an index.
    std::deque<std::pair<std::uint64_t, log_index>> logged = {};
    log_index durable = {};                ///< what was last told of it
    std::optional<log_index> stands = {};  ///< its state, at the last write
    bool flushing = false;
    std::vector<journal_op> lazy = {};  ///< of its replica, not yet handed to the journal
    group_clock clock = {};             ///< based on the node's clock
    group_clock timer_clock = {};  ///< based on simulated time, since timers ignore jumps of the node's clock
    std::vector<timer> parked = {};  ///< that came due during sleep
    bool wants_sleep = false;
    bool paused = false;
  };

  /// Calls a hook of the checks of one group.
  template <class... Ps, class... As>
  void tell(group_id group, void (check::*hook)(Ps...), const As&... arguments) {
    if (around_.shards != nullptr)
      around_.shards->tell(group, hook, arguments...);
    else
      around_.checks.tell(hook, arguments...);
  }

  void write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) override;
  void send(sim_role& by, send_effect&& effect) override;
  void set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) override;
  void set_alarm(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) override;
  void read(sim_role& by, read_effect&& effect) override;
  void note(sim_role& by, note_effect&& effect) override;
  void mark(sim_role& by, const mark_effect& effect) override;
  void trace(sim_role& by, const std::string& what) override;
  [[nodiscard]] bool tracing() const override { return around_.log.tracing(); }
  [[nodiscard]] std::uint64_t verify_every() const override { return around_.verify_every; }
  [[nodiscard]] std::uint64_t durable_writes() const override { return disk_->durable(); }
  [[nodiscard]] std::uint64_t all_writes() const override { return disk_->written(); }
  void broken(std::string_view check, const std::string& why) override;
  [[nodiscard]] time_point clock() const override;
  [[nodiscard]] duration calendar_time() const override {
    return simulated_calendar_start + around_.events.now() + calendar_error_;
  }
  [[nodiscard]] time_point begin_step(const role_address& role) override;

  /// Runs `what` after some time, unless the node has crashed by then; not while it is frozen.
  /// A template, because a `std::function` inside the queue's would cost every event a second allocation.
  template <class F>
  void later(duration wait, F what) {
    around_.events.after(wait, [this, life = life_, what = std::move(what)]() mutable {
      if (life != life_)
        return;
      if (frozen_ > 0)
        frozen_events_.emplace_back(std::move(what));
      else
        what();
    });
  }
  /// The same for an operation of the disk, which does not end while the disk hangs.
  template <class F>
  void after_disk(duration wait, F what) {
    later(wait, [this, what = std::move(what)]() mutable {
      if (disk_hung_ > 0)
        hung_operations_.emplace_back(std::move(what));
      else
        what();
    });
  }
  void deliver(const origin& from, const role_address& to, const box& message);
  /// The number of the write; nothing where the disk fails.
  [[nodiscard]] std::optional<std::uint64_t> try_to_write(std::vector<journal_op> ops);
  /// The same, and the node dies if it fails.
  [[nodiscard]] std::optional<std::uint64_t> write_or_die(std::vector<journal_op> ops);
  void check_backlog(const std::vector<journal_op>& ops);
  void await_sync(waiting w);
  void hold_lazy(group_id group, std::vector<journal_op> ops);
  void write_lazy(group_id group);
  void start_sync();
  void acknowledge(const waiting& w);
  void watch_store(group_id group, watched_store& state);
  void mind_flush(group_id group);
  void mind_log(group_id group, const std::vector<journal_op>& ops);
  void tell_durable();
  void follow_group_0(const box& sent);
  void fire(const timer& due);
  /// The group whose sleep stops this role's time; null if the role never sleeps.
  [[nodiscard]] hosted_group* sleeps_with(const role_address& role);
  /// Fills a new store if the group is restored from an upload on this disk. Returns whether it is.
  bool load_upload(group_id group, store& state);
  /// Returns whether the message is a start that has to wait for a clone. It is passed on when that is durable.
  bool awaits_clone(const box& message);
  void finish_clone(group_id child, const store_view& parent);
  void record_assignments(const std::vector<journal_op>& ops);
  void check_assignment_is_durable(group_id group, const box& sent);
  void erase_rows_and_store(group_id group, bool set_aside);
  void tell_room();
  void update_clock(group_id group);
  [[nodiscard]] bool is_paused(group_id group) const;
  /// Updates `setup_.room` and `setup_.measured`. Returns whether they have changed.
  bool measure_disk();
  /// In scenarios with limited disks, measures and reports until the node crashes.
  void watch_disk();
  void check_replica_fits(group_id group);
  void link_clone(group_id child, group_id parent);
  /// Ends the sharing of the clones that were pruned a while ago, whatever that takes. Returns whether there was one.
  bool rewrite_pruned_clones();
  [[nodiscard]] sim_role* find(const role_address& role);
  [[nodiscard]] sim_role* find(const role_address& role, std::uint64_t serial);
  /// How long a message to a role of this node waits.
  [[nodiscard]] duration local_wait();
  /// How long this many bytes take to read; see scenario::read_per_kib.
  [[nodiscard]] duration read_time(std::uint64_t bytes) const;
  /// How long a role is still blocked in reads. Only sync is slowed down, which has a thread of its own for all groups.
  [[nodiscard]] duration blocked_for(const role_address& role) const;
  /// Blocks the role for what it has read in the current step.
  void charge_reads(const role_address& role);
  /// See shard_plan::map_delay_max.
  [[nodiscard]] duration map_delay();
  [[nodiscard]] duration short_while(std::uint64_t min_us, std::uint64_t max_us);

  node_setup setup_;
  const node_setup blank_;  ///< what it is made from where its disk holds nothing
  assembler make_;
  sim_context& around_;
  sim_cluster& cluster_;
  prng prng_;       ///< of what surrounds the roles
  prng role_prng_;  ///< of the roles
  std::unique_ptr<sim_disk> disk_;
  std::unique_ptr<assembly> assembly_;
  // Every event looks these up. Their order must not influence a run.
  std::unordered_map<role_address, std::unique_ptr<sim_role>, address_hash> roles_;
  /// Further addresses of roles that serve several kinds.
  std::unordered_map<role_address, role_address, address_hash> also_at_;
  std::unordered_map<mailbox_pair, time_point, address_hash> mailbox_last_;  ///< keeps each pair in order
  std::vector<std::function<void()>> frozen_events_;
  std::vector<waiting> unsynced_;
  std::map<group_id, hosted_group> groups_;
  /// By group and plan: the number of the first write of such an assignment.
  std::map<std::pair<group_id, std::uint64_t>, std::uint64_t> assignment_writes_;
  std::map<group_id, start_shard>
      cloning_;  ///< the newest start of each child whose clone is not yet durable
  std::set<group_id> erasing_;
  std::set<group_id> erased_;  ///< at any time
  log_index furthest_;
  bool syncing_ = false;
  bool switched_off_ = false;
  bool knows_keyspaces_ = false;
  bool alive_ = false;
  bool wiped_ = false;
  bool was_founded_ = false;
  bool quarantined_ = false;
  std::uint64_t quarantines_ = 0;
  bool dying_ = false;  ///< its disk has failed: it says nothing more
  bool disk_broken_ = false;
  int disk_full_ = 0;
  int disk_low_ = 0;
  int disk_hung_ = 0;
  std::vector<std::function<void()>> hung_operations_;
  std::optional<journal_backlog> backlog_;
  std::uint64_t hung_bytes_ = 0;  ///< written since the disk began to hang
  time_point sync_began_{};
  duration command_extra_{};
  status_board::contents board_;
  std::optional<std::uint64_t> disk_limit_;
  std::uint64_t exhausted_at_ = 0;       ///< bytes of the shards' stores
  std::map<group_id, unsigned> copies_;  ///< begun under the limit
  /// A child that shares its parent's files, and so takes no space of its own for what it has inherited.
  struct linked_clone {
    group_id parent;
    std::uint64_t bytes = 0;
    std::optional<time_point> rewritten_at = std::nullopt;  ///< set once it is pruned
  };
  std::map<group_id, linked_clone> linked_;
  int frozen_ = 0;
  time_point frozen_at_{};
  duration stood_still_{};
  std::uint64_t life_ = 0;
  std::uint64_t serials_ = 0;
  double slowness_ = 1;
  duration sync_extra_{};
  std::shared_ptr<std::uint64_t> read_bytes_ = std::make_shared<std::uint64_t>();  ///< in the current step
  time_point reads_end_{};
  double clock_rate_ = 1;
  duration clock_offset_{};
  duration calendar_error_{};
  time_point clock_stands_until_{};  ///< in simulated time
};

}  // namespace quorate::testing
