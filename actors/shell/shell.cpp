// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/shell.hpp"

#include "actors/shell/actor_exceptions.hpp"
#include "actors/shell/shard_relay.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/local_actor.hpp>

#include <iterator>
#include <utility>

namespace quorate {

namespace {

// What is lazy waits for the role's next sync, but not for ever: each hand-over wakes the journal's thread.
constexpr std::size_t lazy_ops_max = 64;
constexpr std::size_t lazy_bytes_max = 256 * 1024;
constexpr duration lazy_wait = std::chrono::milliseconds{20};
// Alarms of one node that are close together are one alarm.
constexpr duration alarm_grid = std::chrono::milliseconds{1};
constexpr duration coarse_alarm_grid = 2 * alarm_grid;  // for those that are at least this far off
// How late a role is woken tells how much waits in its mailbox, and for the processor.
constexpr duration probe_every = std::chrono::milliseconds{100};

void enqueue(caf::scheduled_actor* self, const caf::strong_actor_ptr& to, caf::message content) {
  to->enqueue(caf::make_mailbox_element(self->ctrl(), caf::make_message_id(), {}, std::move(content)),
              self->context());
}

std::uint64_t mix(const shell_environment& environment, const role_identity& identity) {
  const auto shard = environment.shards.find(identity.at.group);
  const auto start = shard == environment.shards.end() ? 0 : shard->second.start;
  return environment.seed * 0x9e3779b97f4a7c15ULL + identity.self.boot.value * 1'000'003 +
         identity.self.node.value * 101 + static_cast<std::uint64_t>(identity.at.role) +
         identity.at.group.value * 0xbf58476d1ce4e5b9ULL + start * 0x94d049bb133111ebULL;
}

std::shared_ptr<const shard_clock> clock_of(const shell_environment& environment, const role_address& role) {
  const auto shard = environment.shards.find(role.group);
  // A feed sets timers only while it has rows to deliver.
  // A reader does so only while a query runs.
  const auto sleeps = role.role != role_kind::feed && role.role != role_kind::reader;
  return shard == environment.shards.end() || !sleeps ? nullptr : shard->second.clock;
}

}  // namespace

void ignore_unexpected_messages(caf::scheduled_actor* self) {
  self->set_default_handler(
      [](caf::scheduled_actor*, caf::message&) -> caf::skippable_result { return caf::message{}; });
  self->set_error_handler([](caf::scheduled_actor*, caf::error&) {});
}

shell_core::shell_core(caf::scheduled_actor* self, std::unique_ptr<any_role> role,
                       std::shared_ptr<shell_environment> environment, const role_identity& identity)
    : self_(self), role_(std::move(role)), environment_(std::move(environment)), identity_(identity),
      place_(text(identity.at)), gate_(identity.at), filter_(identity.self, identity.members),
      prng_(mix(*environment_, identity)), clock_(clock_of(*environment_, identity.at)) {
  role_->out().set_prng(prng_);
  ignore_unexpected_messages(self_);
  // The handler lives as long as any handle to the actor, and `links` keeps those of held messages. If it owned the
  // environment, that cycle would keep a stopped node's stores open.
  end_with_exceptions(self_, environment_->fatal, place_);
}

void shell_core::start() {
  if (started_)
    return;
  started_ = true;
  trace([] { return std::string{step_text::started}; });
  before();
  role_->start();
  after();
}

void shell_core::adopt(const role_identity& identity) {
  identity_ = identity;
  filter_.adopt(identity.self, identity.members);
  if (!identity.newest)
    return;
  start();
  before();
  role_->adopt(*identity.newest);
  after();
}

void shell_core::come_back() {
  enqueue(self_, caf::actor_cast<caf::strong_actor_ptr>(self_), caf::make_message(start_role{}));
}

bool shell_core::accepts(const origin& from, std::size_t wire_size) {
  start();
  // Otherwise CAF would prepare an empty response, only to drop it.
  if (auto* current = self_->current_mailbox_element(); current != nullptr && current->mid.is_async())
    current->mid.mark_as_answered();
  if (wire_size > 0)
    environment_->links->received(from.node, wire_size);
  const auto verdict = filter_.check(from);
  if (verdict == origin_filter::verdict::pass)
    return true;
  note({severity::debug, "dropped a message from " + text(from.node) + " boot " +
                             std::to_string(from.boot.value) +
                             (verdict == origin_filter::verdict::old_boot     ? ": an earlier boot"
                              : verdict == origin_filter::verdict::other_disk ? ": another disk"
                                                                              : ": not a member")});
  return false;
}

time_point shell_core::now() const {
  return std::chrono::duration_cast<time_point>(self_->clock().now().time_since_epoch());
}

void shell_core::before() {
  role_->out().set_now(role_now());
  if (clock_)
    role_->out().set_node_now(now());
  role_->out().set_wall_time(environment_->wall_clock ? environment_->wall_clock(role_->out().node_now())
                                                      : std::chrono::system_clock::now().time_since_epoch());
}

void shell_core::after() {
  if (environment_->trace) [[unlikely]]
    for (const auto& e : role_->out().list())
      environment_->log(severity::trace, place_, step_text::wanted(e));
  if (environment_->verify) [[unlikely]]
    role_->verify();
  gate_.run(role_->out(), *this);
}

void shell_core::durable(const journal_done& done) {
  if (done.is_synced)
    gate_.durable(done.ticket, *this);
  else
    gate_.written(*this);
}

void shell_core::write(std::vector<journal_op> ops, bool sync, std::uint64_t ticket) {
  if (sync || !environment_->alarms) {
    hand_over(std::move(ops), sync, ticket);
    return;
  }
  for (auto& op : ops) {
    lazy_bytes_ += op.key.size() + op.value.size() + (op.batch ? op.batch->body.size() : 0);
    lazy_.push_back(std::move(op));
  }
  if (lazy_.size() >= lazy_ops_max || lazy_bytes_ >= lazy_bytes_max) {
    hand_over({}, false, ticket);
  } else if (!lazy_until_) {
    lazy_until_ = now() + lazy_wait;
    schedule();
  }
}

void shell_core::write_collected() {
  if (!lazy_.empty())
    hand_over({}, false, 0);
}

bool shell_core::await_writes() {
  hand_over({}, false, 0, true);
  return true;
}

void shell_core::hand_over(std::vector<journal_op> ops, bool sync, std::uint64_t ticket, bool is_awaited) {
  if (!lazy_.empty()) {
    lazy_.insert(lazy_.end(), std::make_move_iterator(ops.begin()), std::make_move_iterator(ops.end()));
    ops = std::exchange(lazy_, {});
  }
  lazy_bytes_ = 0;
  lazy_until_.reset();
  enqueue(self_, caf::actor_cast<caf::strong_actor_ptr>(environment_->journal),
          caf::make_message(journal_write{std::move(ops), sync, ticket,
                                          caf::actor_cast<caf::strong_actor_ptr>(self_), is_awaited}));
}

void shell_core::send(send_effect&& effect) {
  const auto address = address_of(effect.message.to(), identity_.at, effect.at);
  const auto size =
      effect.to.size() == 1 && effect.to.front() == identity_.self.node ? 0 : effect.message.wire_size();
  auto content = to_message(effect.message);
  const auto tell = [&](node_id n, caf::message stamped) {
    auto* link = environment_->links->find(n);
    if (!link)
      return;
    const auto handle = link->find(address);
    if (!handle && address.epoch == epoch_id{0} && !link->on_demand())
      return;
    if (address.group != group_id{0} && n != identity_.self.node) {
      const auto from = relayed_origin(stamp(), address);
      if (!from)
        return;
      if (*from != stamp())
        stamped.get_mutable_as<origin>(0) = *from;
    }
    if (handle) {
      if (link->admit(size))
        enqueue(self_, handle, std::move(stamped));
      return;
    }
    link->hold(address, caf::actor_cast<caf::strong_actor_ptr>(self_), stamped, size, now());
    if (link->on_demand())
      environment_->links->connect_soon(n);
  };
  // The way to others is the longest: what this node does with it waits until it has left.
  auto own = false;
  for (const auto n : effect.to)
    if (n == identity_.self.node)
      own = true;
    else
      tell(n, content);
  if (own)
    tell(identity_.self.node, std::move(content));
}

void shell_core::set_timer(const timer_effect& effect) {
  // Not in the same turn once more: what has come meanwhile is heard first.
  if (effect.is_alarm)
    alarms_.set(effect.tag, now() + std::max(effect.after, duration{1}));
  else
    timers_.set(effect.tag, std::max(role_now() + effect.after, woken_at_ + duration{1}));
  schedule();
}

void shell_core::cancel_timer(const cancel_effect& effect) {
  timers_.cancel(effect.tag);
  alarms_.cancel(effect.tag);
}

void shell_core::schedule() {
  auto next = timers_.next();
  if (next && clock_)
    next = clock_->due_at(*next);
  if (const auto alarm = alarms_.next(); alarm && (!next || *alarm < *next))
    next = alarm;
  if (lazy_until_ && (!next || *lazy_until_ < *next))
    next = lazy_until_;
  if (!next || (scheduled_ && *scheduled_ <= *next))
    return;
  if (environment_->alarms) {
    const auto grid = *next - role_->out().node_now() >= coarse_alarm_grid ? coarse_alarm_grid : alarm_grid;
    const auto at = (*next + grid - duration{1}) / grid * grid;
    if (scheduled_ && *scheduled_ <= at)
      return;
    scheduled_ = at;
    environment_->alarms->wake(caf::actor_cast<caf::strong_actor_ptr>(self_), *scheduled_);
    return;
  }
  scheduled_ = next;
  const auto wait = std::max(*next - now(), duration{0});
  self_->run_delayed(wait, [this, at = *next] {
    if (scheduled_ == at)
      wake_up();
  });
}

void shell_core::alarmed(time_point at) {
  if (scheduled_ == at)
    wake_up();
}

void shell_core::wake_up() {
  const auto wanted = std::exchange(scheduled_, std::nullopt);
  if (lazy_until_ && *lazy_until_ <= now())
    hand_over({}, false, 0);
  const auto woken_at = now();
  if (wanted && woken_at - probed_at_ >= probe_every) {
    probed_at_ = woken_at;
    measure({.what = measure_effect::kind::time, .name = "role_lag", .took = woken_at - *wanted});
  }
  const auto ring = [this](timer_tag tag) {
    trace([&] { return step_text::rang(tag); });
    before();
    role_->on_timer(tag);
    after();
  };
  while (const auto tag = alarms_.pop(woken_at))
    ring(*tag);
  if (clock_ && clock_->asleep()) {
    schedule();
    return;
  }
  woken_at_ = clock_ ? clock_->now() : woken_at;
  while (const auto tag = timers_.pop(woken_at_))
    ring(*tag);
  schedule();
}

void shell_core::read(read_effect&& effect) {
  write_collected();
  enqueue(self_, caf::actor_cast<caf::strong_actor_ptr>(environment_->rows),
          caf::make_message(
              journal_fetch{identity_.at, std::move(effect), caf::actor_cast<caf::strong_actor_ptr>(self_)}));
}

void shell_core::measure(const measure_effect& effect) {
  // These metrics, such as the Raft term, describe group 0. A diverged state needs attention in any group.
  if (environment_->measure && (!in_shard() || effect.name == "quarantines"))
    environment_->measure(effect);
}

void shell_core::mark(const mark_effect& effect) {
  if (marks())
    environment_->mark(effect, now());
}

void shell_core::note(note_effect&& effect) {
  environment_->log(effect.level, place_, effect.text);
}

}  // namespace quorate
