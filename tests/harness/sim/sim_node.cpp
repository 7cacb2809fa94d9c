// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/sim_node.hpp"

#include "actors/ensure.hpp"
#include "actors/rare.hpp"
#include "actors/step_text.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/shards/shard_view.hpp"

#include <utility>

namespace quorate::testing {

namespace {

/// Names a request that no client has sent: see cluster::to_client.
constexpr token operators_token{std::uint64_t{1} << 40};

disk_id random_disk(prng& random) {
  return disk_id{random.next() | 1};
}

}  // namespace

sim_node::sim_node(node_setup setup, assembler make, sim_context& around, sim_cluster& cluster,
                   std::uint64_t seed)
    : setup_(std::move(setup)), blank_(setup_), make_(std::move(make)), around_(around), cluster_(cluster),
      prng_(seed) {
  disk_ = std::make_unique<sim_disk>(random_disk(prng_));
  const auto drift = static_cast<std::uint64_t>(around.plan.clock_drift * 100);
  clock_rate_ = 1 + (static_cast<double>(prng_.below(2 * drift + 1)) - static_cast<double>(drift)) / 10'000;
}

time_point sim_node::clock() const {
  const auto real = static_cast<double>(std::max(around_.events.now(), clock_stands_until_).count());
  return clock_offset_ + duration{static_cast<std::int64_t>(real * clock_rate_)};
}

void sim_node::stop_clock(duration lasts) {
  const auto shown = clock();
  clock_stands_until_ = std::max(clock_stands_until_, around_.events.now()) + lasts;
  clock_offset_ -= clock() - shown;
  stood_still_ += lasts;
}

duration sim_node::local_wait() {
  constexpr std::uint64_t usual_max_us = 20;
  const auto usual = short_while(0, usual_max_us);
  const auto beyond = around_.plan.local_max - std::chrono::microseconds(usual_max_us);
  // That a mailbox is read late has nothing to do with how slow the node is.
  if (beyond <= duration{0})
    return usual;
  return usual + duration{prng_.below(static_cast<std::uint64_t>(beyond.count()))};
}

duration sim_node::short_while(std::uint64_t min_us, std::uint64_t max_us) {
  const auto ns = prng_.between(min_us * 1000, max_us * 1000);
  return duration{static_cast<std::int64_t>(static_cast<double>(ns) * slowness_)};
}

void sim_node::start() {
  ENSURE(can_start(), "a node that runs, or has no space on its disk, was started");
  alive_ = true;
  dying_ = false;
  quarantined_ = false;
  ++life_;
  ++around_.count.starts;
  setup_.boot = disk_->next_boot();
  setup_.disk = disk_->id();
  setup_.state = &disk_->state();
  setup_.saved = &disk_->journal();
  setup_.shard_host = around_.shards != nullptr && setup_.level >= shards_level ? this : nullptr;
  if (has_threads())
    setup_.execution_of = [this](group_id group) { return threads_of(group); };
  if (around_.plan.backlog_bytes_max > 0 && !around_.mutants.unbounded_backlog) {
    backlog_.emplace(around_.plan.backlog_bytes_max);
    setup_.intake = [this](group_id) { return sync::intake{backlog_->is_full()}; };
  }
  settle_number();
  // A clock's origin means nothing; nothing may be concluded from it after a restart.
  clock_offset_ = std::chrono::seconds(prng_.below(1000));
  role_prng_ = prng{prng_.next()};
  if (around_.mutants.forgetful && setup_.boot.value > 1) {
    const std::string role(1, static_cast<char>(*around_.mutants.forgetful));
    const std::string next(1, static_cast<char>(static_cast<std::uint8_t>(*around_.mutants.forgetful) + 1));
    static_cast<void>(disk_->write({{role, next, std::nullopt, true}}));
  }
  watch_store(group_id{0}, disk_->state());
  around_.log.line(around_.events.now(), quorate::text(id()),
                   "starts, boot " + std::to_string(setup_.boot.value));
  setup_.room = {};
  if (around_.shards != nullptr) {
    measure_disk();
    watch_disk();
  }
  assembly_ = make_(setup_, *this);
  assembly_->start();
}

/// As a process does it: what was founded on the disk holds.
void sim_node::settle_number() {
  const auto state = founding::saved_in(*disk_->journal().view(lasting_role(role_kind::founding)));
  setup_.self = blank_.self;
  setup_.nodes = blank_.nodes;
  if (!state || state->phase() != wire::Hello::FOUNDED || state->admitted() == 0)
    return;
  setup_.self = node_id{state->admitted()};
  setup_.nodes.clear();
  for (const auto& m : state->founding().members())
    setup_.nodes.push_back({node_id{m.id()}, m.name(), disk_id{}});
  // It has a number of its own now.
  wiped_ = false;
}

void sim_node::retire(group_id group, epoch_id below) {
  const auto is_old = [&](const role_address& at) {
    return lives_in_epoch(at.role) && at.group == group && at.epoch < below;
  };
  std::erase_if(roles_, [&](const auto& one) { return is_old(one.first); });
  std::erase_if(also_at_, [&](const auto& one) { return is_old(one.second); });
  std::vector<journal_op> ops;
  for (const auto role : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
    ops.push_back(
        {key_prefix_of({group, epoch_id{0}, role}), key_prefix_of({group, below, role}), std::nullopt, true});
  static_cast<void>(try_to_write(std::move(ops)));
}

void sim_node::restart() {
  around_.events.after(duration{0}, [this, life = life_] {
    if (life != life_ || !alive_)
      return;
    crash(100);
    if (can_start())
      start();
  });
}

bool sim_node::ask(const change_request& request) {
  const auto replica = lasting_role(role_kind::replica);
  if (!alive_ || dying_ || find(replica) == nullptr)
    return false;
  later(short_while(1, 20), [this, replica, request] {
    if (auto* to = find(replica))
      deliver(to->identity().self, replica, box::of(change_requests{{request}}));
  });
  return true;
}

void sim_node::ask_to_stop() {
  const auto replica = lasting_role(role_kind::replica);
  if (alive_ && !dying_ && find(replica) != nullptr)
    later(short_while(1, 20), [this, replica] {
      // No client waits for the answer.
      if (auto* to = find(replica))
        deliver(to->identity().self, replica, box::of(node_stops{operators_token}));
    });
}

duration sim_node::stood_still() const {
  const auto now = around_.events.now();
  // `stood_still_` includes the whole of a clock stop from its beginning.
  const auto still_to_come = std::max(clock_stands_until_ - now, duration{0});
  return stood_still_ - still_to_come + (frozen_ > 0 ? now - frozen_at_ : duration{0});
}

void sim_node::freeze() {
  if (frozen_++ == 0)
    frozen_at_ = around_.events.now();
}

void sim_node::crash(std::optional<std::uint64_t> survives) {
  if (!alive_)
    return;
  around_.log.line(around_.events.now(), quorate::text(id()), "crashes");
  alive_ = false;
  ++life_;
  if (frozen_ > 0)
    stood_still_ += around_.events.now() - frozen_at_;
  frozen_ = 0;
  frozen_events_.clear();
  roles_.clear();
  also_at_.clear();
  assembly_.reset();
  mailbox_last_.clear();
  unsynced_.clear();
  hung_operations_.clear();
  board_ = {};
  syncing_ = false;
  reads_end_ = {};
  disk_broken_ = false;
  disk_->crash(prng_, survives);
  std::erase_if(assignment_writes_, [&](const auto& one) { return one.second > disk_->durable(); });
  tell_durable();
  for (auto& [group, hosted] : groups_)
    hosted = {.state = hosted.state, .durable = hosted.durable, .stands = hosted.state->index()};
  if (!std::exchange(cloning_, {}).empty())
    ++around_.rare["split: a crash interrupts a clone"];
  if (!std::exchange(erasing_, {}).empty())
    ++around_.rare["shards: a crash interrupts an erasure"];
  around_.checks.tell(&check::crashed, id());
  if (around_.shards != nullptr)
    around_.shards->tell_shards(&check::crashed, id());
  cluster_.stopped(id());
}

void sim_node::switch_off() {
  crash();
  switched_off_ = true;
}

void sim_node::wipe() {
  crash();
  disk_ = around_.mutants.wiped_votes ? std::make_unique<sim_disk>(disk_->id(), disk_->boot())
                                      : std::make_unique<sim_disk>(random_disk(prng_));
  wiped_ = true;
  groups_.clear();
  assignment_writes_.clear();
  knows_keyspaces_ = false;
  around_.log.line(around_.events.now(), quorate::text(id()), "has lost its disk");
  around_.checks.tell(&check::wiped, id(), disk_->id());
  if (around_.shards != nullptr)
    around_.shards->tell_shards(&check::wiped, id(), disk_->id());
}

wire::Epoch sim_node::force(std::uint64_t lineage) {
  ENSURE(!alive_, "a node that runs is to go on by force");
  const auto cluster = founding::saved_in(*disk_->journal().view(lasting_role(role_kind::founding)));
  ENSURE(cluster && cluster->phase() == wire::Hello::FOUNDED,
         "a node without a cluster is to go on by force");
  settle_number();
  const std::shared_ptr<state_machine> machine = setup_.make_machine();
  replica_setup r;
  for (const auto& m : cluster->founding().members())
    r.members.push_back(member_of(m));
  r.self = id();
  r.protocol = cluster->founding().protocol();
  for (const auto& option : cluster->founding().options())
    r.options[option.name()] = option.value();
  r.level = founding_level(cluster->founding());
  r.machine = machine;
  r.state = &disk_->state();
  r.sessions = setup_.sessions;
  r.memory = setup_.memory;
  replica stopped{std::move(r)};
  stopped.recover(*disk_->journal().view(lasting_role(role_kind::replica)));
  auto rows = stopped.execute_backlog(*disk_->journal().view(lasting_role(role_kind::replica)));
  auto next = epoch_by_force(stopped, {id(), setup_.name, disk_->id()});
  std::ranges::move(rows_by_force(next, *cluster, lineage), std::back_inserter(rows));
  disk_->end_sync(*disk_->write(std::move(rows)));
  around_.log.line(around_.events.now(), quorate::text(id()),
                   "goes on alone, from index " + std::to_string(next.start()));
  return next;
}

std::optional<epoch_id> sim_node::oldest_epoch(group_id group) const {
  std::optional<epoch_id> out;
  for (const auto& [at, role] : roles_)
    if (lives_in_epoch(at.role) && at.group == group)
      out = std::min(out.value_or(at.epoch), at.epoch);
  return out;
}

void sim_node::thaw() {
  if (frozen_ == 0)
    return;
  if (frozen_ == 1)
    stood_still_ += around_.events.now() - frozen_at_;
  if (--frozen_ > 0)
    return;
  // Whatever was due meanwhile happens now, in its order, before anything that comes later.
  auto due = std::move(frozen_events_);
  frozen_events_.clear();
  for (auto& what : due)
    later(duration{0}, std::move(what));
}

void sim_node::recover() {
  slowness_ = 1;
  sync_extra_ = {};
  command_extra_ = {};
  while (disk_hung_ > 0)
    release_disk();
  calendar_error_ = {};
  disk_broken_ = false;
  disk_full_ = 0;
  if (std::exchange(disk_low_, 0) > 0)
    tell_room();
  if (frozen_ > 0) {
    frozen_ = 1;
    thaw();
  }
}

void sim_node::run_low() {
  if (++disk_low_ == 1)
    tell_room();
}

void sim_node::have_room() {
  if (--disk_low_ == 0)
    tell_room();
}

/// As whoever watches the disks of a process does it.
void sim_node::tell_room() {
  const role_address address{group_id{}, epoch_id{}, role_kind::membership};
  if (!alive_ || find(address) == nullptr)
    return;
  later(duration{0}, [this, address] {
    measure_disk();
    if (auto* role = find(address))
      deliver(role->identity().self, address, box::of(disk_room{setup_.room}));
    const auto reconciler = lasting_role(role_kind::reconciler);
    if (auto* role = find(reconciler))
      deliver(role->identity().self, reconciler, box::of(disk_measured{setup_.measured}));
  });
}

sim_role* sim_node::find(const role_address& role) {
  const auto other = also_at_.find(role);
  const auto found = roles_.find(other == also_at_.end() ? role : other->second);
  return found == roles_.end() ? nullptr : found->second.get();
}

sim_role* sim_node::find(const role_address& role, std::uint64_t serial) {
  auto* found = find(role);
  return found != nullptr && found->serial() == serial ? found : nullptr;
}

void sim_node::run(std::unique_ptr<any_role> role, const role_identity& identity) {
  const auto address = identity.at;
  if (around_.mutants.replace_role)
    role = around_.mutants.replace_role(std::move(role), identity);
  const std::vector<role_kind> kinds(role->kinds().begin(), role->kinds().end());
  for (const auto kind : kinds)
    if (const auto other = address_of(kind, address); other != address)
      also_at_.emplace(other, address);
  auto& slot = roles_[address];
  slot = std::make_unique<sim_role>(std::move(role), identity, setup_.boot, ++serials_, *this, role_prng_);
  was_founded_ = was_founded_ || std::ranges::find(kinds, role_kind::acceptor) != kinds.end();
  for (const auto kind : kinds) {
    auto where = slot->where();
    where.role = kind;
    tell(address.group, &check::started, where);
  }
  trace(*slot, std::string{step_text::started});
  slot->start();
  if (identity.at.role == role_kind::membership &&
      (disk_low_ > 0 || disk_limit_ || setup_.room.level != disk_level::roomy))
    tell_room();
}

void sim_node::adopt(const role_identity& identity) {
  if (auto* role = find(identity.at))
    role->adopt(identity);
}

bool sim_node::from_client(const box& message) {
  if (!alive_ || dying_)
    return false;
  const role_address taker{group_id{}, epoch_id{}, message.to()};
  auto* role = find(taker);
  if (role == nullptr)
    return false;
  later(short_while(1, 20), [this, message, taker] {
    if (auto* to = find(taker))
      deliver(to->identity().self, taker, message);
  });
  return true;
}

void sim_node::receive(const origin& from, const role_address& role, const box& message) {
  if (!alive_ || dying_ ||
      (backlog_ && journal_backlog::covers(role.role) && !backlog_->admit(message.wire_size()))) {
    ++around_.count.lost;
    return;
  }
  // Reading, and a slow node's backlog.
  later(short_while(1, 5), [this, from, role, message] { deliver(from, role, message); });
}

void sim_node::deliver(const origin& from, const role_address& to, const box& message) {
  if (dying_)
    return;
  if (const auto wait = blocked_for(to); wait > duration{0})
    return later(wait, [this, from, to, message] { deliver(from, to, message); });
  around_.log.mix(static_cast<std::uint64_t>(around_.events.now().count()));
  around_.log.mix((std::uint64_t{id().value} << 32) | static_cast<std::uint64_t>(to.role));
  around_.log.mix(std::string_view{message.type().name});
  around_.log.mix(static_cast<std::uint64_t>(message.wire_size()));
  if (to.role == role_kind::node) {
    // As the node's actor does it: the replica judges whether the sender counts, and answers it.
    if (const auto* given = message.get<handover>())
      deliver(from, lasting_role(role_kind::replica, from.group), box::of(submission{given->commands}));
    else if (from.group != group_id{0})
      assembly_->on_shard(from.group, message);
    else if (!awaits_clone(message))
      assembly_->on(from.node, message);
    if (from.group == group_id{0})
      update_board(message);
    return;
  }
  auto* role = find(to);
  if (around_.mutants.any_epoch && lives_in_epoch(to.role))
    for (const auto& [at, other] : roles_)
      if (at.role == to.role && (role == nullptr || role->identity().at < at))
        role = other.get();
  if (role == nullptr || (from.node != id() && is_paused(to.group))) {
    ++around_.count.unclaimed;
    return;
  }
  // What is in this very process needs no passport: before founding its roles know less of the cluster.
  if (from.node != id()) {
    if (!role->counts(from) && !around_.mutants.trust_everyone) {
      ++around_.count.refused;
      return;
    }
    tell(to.group, &check::heard, role->where(), from);
  }
  if (tracing())
    trace(*role, step_text::took(from.node, message.text()));
  // As the kind of role that the message is for, where it serves several.
  auto where = role->where();
  where.role = to.role;
  // The roles of the process have group 0, but what they exchange with a shard belongs to that shard's checks.
  tell(std::max(to.group, from.group), &check::taken, where, from.node, message);
  role->take(from, message);
  charge_reads(to);
  mind_flush(to.group);
}

void sim_node::follow_group_0(const box& sent) {
  if (const auto* figures = sent.get<replica_stats>(); figures != nullptr && figures->epoch)
    cluster_.learn(*figures->epoch);
  if (const auto* asked = sent.get<propose>())
    for (const auto& c : asked->commands)
      if (wire::Change change;
          c.kind == command_kind::change_cluster && change.ParseFromString(std::string{c.body.view()}))
        cluster_.may_change(change);
  if (const auto* told = sent.get<quorate::quarantined>()) {
    quarantined_ = !told->why.empty();
    quarantines_ += quarantined_ ? 1 : 0;
  }
  if (const auto* changed = sent.get<cluster_changed>())
    knows_keyspaces_ = knows_keyspaces_ || (changed->map->head().groups_size() > 0 && changed->moved.empty());
}

void sim_node::send(sim_role& by, send_effect&& effect) {
  if (dying_)
    return;
  if (const auto* stopped = effect.message.get<stepped_aside>();
      stopped != nullptr && stopped->id != operators_token)
    broken("stopping", text(by.where()) + " sends stepped_aside with a token that no request had");
  const auto& identity = by.identity();
  if (identity.at.group == group_id{0})
    follow_group_0(effect.message);
  else if (identity.at.role == role_kind::replica)
    check_assignment_is_durable(identity.at.group, effect.message);
  const auto to = address_of(effect.message.to(), identity.at, effect.at);
  if (around_.shards == nullptr || !around_.shards->repeats_hint(identity.at.group, effect.message))
    tell(std::max(identity.at.group, to.group), &check::sent, by.where(), effect.to, effect.message);
  // Messages leave when the step ends.
  charge_reads(identity.at);
  const auto blocked = blocked_for(identity.at);
  for (const auto n : effect.to) {
    if (n != id() && blocked > duration{0}) {
      later(blocked, [this, from = identity.self, n, to, message = effect.message] {
        cluster_.transmit(from, n, to, message);
      });
    } else if (n != id()) {
      cluster_.transmit(identity.self, n, to, effect.message);
    } else if (to.role == role_kind::client_service) {
      // Clients of other processes are not simulated.
    } else {
      const auto outside = to.role == role_kind::gateway;
      // What one actor sends another one arrives in order.
      auto& last = mailbox_last_[{to, identity.at.role}];
      last = std::max(last, around_.events.now() + blocked + (outside ? short_while(1, 20) : local_wait()));
      if (effect.message.get<cluster_changed>() != nullptr)
        last = std::max(last, around_.events.now() + map_delay());
      if (outside) {
        later(last - around_.events.now(),
              [this, message = effect.message] { cluster_.to_client(id(), message); });
        continue;
      }
      later(last - around_.events.now(),
            [this, from = identity.self, to, message = effect.message] { deliver(from, to, message); });
    }
  }
}

void sim_node::set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) {
  const auto& space = by.identity().at;
  auto wait = duration{static_cast<std::int64_t>(static_cast<double>(after.count()) / clock_rate_)};
  // Rounding must not make a timer early, because the router then sets it again for the rest. The recorded seeds of runs
  // without keyspaces depend on the rounding.
  if (around_.shards != nullptr && after > duration{0})
    wait += duration{3};
  const auto* group = sleeps_with(space);
  const auto due = group == nullptr ? time_point{} : group->timer_clock.now(around_.events.now()) + wait;
  later(wait, [this, set = timer{space, by.serial(), tag, generation, due}] { fire(set); });
}

void sim_node::set_alarm(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) {
  const duration wait{static_cast<std::int64_t>(static_cast<double>(after.count()) / clock_rate_)};
  later(wait, [this, at = by.identity().at, serial = by.serial(), tag, generation] {
    if (auto* role = find(at, serial); role != nullptr && !dying_)
      role->fire(tag, generation);
  });
}

void sim_node::fire(const timer& due) {
  auto* role = find(due.role, due.serial);
  if (role == nullptr || dying_)
    return;
  if (const auto wait = blocked_for(due.role); wait > duration{0})
    return later(wait, [this, due] { fire(due); });
  if (auto* group = sleeps_with(due.role)) {
    const auto at = group->timer_clock.due_at(due.due);
    if (!at)
      return group->parked.push_back(due);
    if (*at > around_.events.now())
      return later(*at - around_.events.now(), [this, due] { fire(due); });
  }
  role->fire(due.tag, due.generation);
  charge_reads(due.role);
  mind_flush(due.role.group);
}

void sim_node::note(sim_role& by, note_effect&& effect) {
  if (effect.text.starts_with(rare_mark))
    ++around_.rare[effect.text.substr(rare_mark.size())];
  tell(by.where().group, &check::noted, by.where(), effect.level, effect.text);
}

void sim_node::mark(sim_role& by, const mark_effect& effect) {
  tell(by.where().group, &check::marked, by.where(), effect.id, effect.at,
       effect.when == time_point{} ? clock() : effect.when);
}

void sim_node::trace(sim_role& by, const std::string& what) {
  if (tracing())
    around_.log.line(around_.events.now(), text(by.where()), what);
}

void sim_node::broken(std::string_view check, const std::string& why) {
  if (!around_.without.contains(check))
    around_.result.fail(check, why);
}

}  // namespace quorate::testing
