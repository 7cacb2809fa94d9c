// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_member.hpp"

#include "actors/step_text.hpp"
#include "tests/harness/contract/wire_copy.hpp"

#include <utility>

namespace quorate::testing {

void contract_world::run_for(duration span, const std::function<bool()>& is_done) {
  constexpr std::uint64_t steps_max = 5'000'000;
  const auto until = events.now() + span;
  events.at(until, [] {});
  while (!result.failed() && !events.empty() && events.next() <= until && !is_done()) {
    events.step();
    if (events.steps() > steps_max)
      result.fail("progress", "more than " + std::to_string(steps_max) + " steps");
  }
}

template <class Action>
void contract_member::later(duration wait, Action action) {
  world_.events.after(wait, [this, boot = context_.boot, action = std::move(action)] {
    if (is_up() && boot == context_.boot)
      action();
  });
}

origin contract_member::origin_of(role_kind role) const {
  return {1,    context_.group,      lives_in_epoch(role) ? context_.epoch : epoch_id{0},
          id(), disk_id{id().value}, context_.boot,
          role};
}

void contract_member::start() {
  if (is_up())
    return;
  context_.boot = context_.boot.next();
  context_.start = log_.cursor_after(flushed_);
  clock_offset_ = world_.up_to(std::chrono::hours{1});
  role_random_ = prng{world_.random.next()};
  world_.steps.line(world_.events.now(), text(id()),
                    "starts at cursor " + std::to_string(context_.start.value));
  replica_ =
      std::make_unique<contract_replica>(id(), flushed_, log_, world_.result, [this](const box& request) {
        send_locally(origin_of(role_kind::replica), request);
      });
  role_home& home = *this;
  for (auto& made : world_.ordering.make_roles(context_)) {
    auto* role = made.get();
    const auto self = origin_of(role->kind());
    role->recover(*disk_.view(self.address()));
    const auto driver =
        std::make_shared<sim_role>(std::move(made), role_identity{self.address(), self, context_.members},
                                   context_.boot, 0, home, role_random_);
    for (const auto kind : role->kinds())
      if (!lives_in_epoch(kind) || !roles_.emplace(kind, running_role{role, driver}).second)
        return broken("roles", "make_roles returns an extra " + std::string{to_string(kind)});
    driver->start();
  }
  for (const auto kind : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
    if (!roles_.contains(kind))
      broken("roles", "make_roles returns no " + std::string{to_string(kind)});
}

void contract_member::crash() {
  if (!is_up())
    return;
  world_.steps.line(world_.events.now(), text(id()), "crashes");
  auto& random = world_.random;
  if (random.chance(30))
    sync_up_to(random.between(durable_writes(), writes_));
  disk_.crash(0);
  unsynced_.clear();
  flushed_ = random.chance(50) ? replica_->position() : random.between(flushed_, replica_->position());
  held_timers_.clear();
  roles_.clear();
  replica_.reset();
  log_.crashed(id());
}

time_point contract_member::clock() const {
  return clock_offset_ + std::max(world_.events.now(), clock_stands_until_);
}

void contract_member::stop_clock(duration lasts) {
  const auto shown = clock();
  clock_stands_until_ = world_.events.now() + lasts;
  clock_offset_ -= clock() - shown;
}

void contract_member::release_timers() {
  holds_timers_ = false;
  for (auto& fire : std::exchange(held_timers_, {}))
    later({}, std::move(fire));
}

void contract_member::set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) {
  const auto stands_for = std::max(clock_stands_until_ - world_.events.now(), duration{});
  later(stands_for + after, [this, &by, tag, generation, due = clock() + after] {
    if (clock() < due)
      set_timer(by, tag, due - clock(), generation);
    else if (holds_timers_)
      held_timers_.emplace_back([&by, tag, generation] { by.fire(tag, generation); });
    else
      by.fire(tag, generation);
  });
}

void contract_member::write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) {
  for (const auto& op : ops) {
    world_.steps.mix(op.key);
    world_.steps.mix(op.value);
  }
  unsynced_.push_back(log_.written(id(), ops));
  ++writes_;
  has_just_written_ = true;
  static_cast<void>(disk_.commit(std::move(ops), false));
  if (sync)
    later(world_.up_to(world_.conditions.sync_max), [this, &by, ticket, writes = writes_] {
      sync_up_to(writes);
      by.durable(ticket);
    });
}

void contract_member::sync_up_to(std::uint64_t writes) {
  for (; durable_writes() < writes; unsynced_.pop_front()) {
    disk_.sync_first(1);
    log_.synced(id(), unsynced_.front());
  }
}

void contract_member::read(sim_role& by, read_effect&& effect) {
  journal_rows found{effect.id, {}};
  std::size_t bytes = 0;
  disk_.view(by.identity().at)->scan(effect.from, effect.to, [&](journal_row&& row) {
    bytes += row.key.size() + row.value.size() + (row.batch ? row.batch->body.size() : 0);
    found.complete = found.rows.empty() || bytes <= effect.bytes_max;
    if (found.complete)
      found.rows.push_back(std::move(row));
    return found.complete;
  });
  later(world_.up_to(world_.conditions.sync_max), [&by, found = std::move(found)] { by.rows(found); });
}

void contract_member::send(sim_role& by, send_effect&& effect) {
  world_.steps.mix(effect.message.type().name);
  world_.steps.mix(effect.message.wire_size());
  world_.steps.mix(static_cast<std::uint64_t>(world_.events.now().count()));
  for (const auto to : effect.to) {
    if (to == id()) {
      send_locally(by.identity().self, effect.message);
      continue;
    }
    if (!lives_in_epoch(effect.message.to()))
      return broken("roles", text(id()) + " sends " + effect.message.type().name + " to another node");
    transmit_(by.identity().self, to, effect.message);
  }
  if (std::ranges::all_of(effect.to, [this](node_id to) { return to == id(); }))
    return;
  const auto& now = world_.conditions;
  const auto reboots = std::exchange(has_just_written_, false) ? now.reboots : now.idle_reboots;
  if (now.only_rebooting.value_or(id()) == id() && world_.random.chance(reboots))
    later({}, [this] {
      crash();
      start();
    });
}

void contract_member::send_locally(const origin& from, const box& message) {
  // Messages between two roles of a node keep their order.
  const auto receiver = roles_.find(message.to());
  auto& arrival =
      last_arrival_[{from.role, receiver == roles_.end() ? message.to() : receiver->second.role->kind()}];
  arrival = std::max(arrival, world_.events.now() + world_.up_to(world_.conditions.local_max));
  later(arrival - world_.events.now(), [this, from, message] { receive(from, message); });
}

void contract_member::receive(const origin& from, const box& message) {
  if (is_up() && message.to() == role_kind::replica)
    return replica_->on(message);
  const auto found = roles_.find(message.to());
  if (found == roles_.end() || !found->second.driver->counts(from))
    return;
  const auto& [role, driver] = found->second;
  const auto arrived =
      world_.serializes && from.node != id() ? wire_copy(message, *role, world_.result) : message;
  if (tracing())
    trace(*driver, step_text::took(from.node, arrived.text()));
  if (const auto* stop = message.get<step_aside>(); !driver->take(from, arrived) && stop != nullptr)
    replica_->on(box::of(stepped_aside{stop->id}));  // handling it is optional
}

void contract_member::note(sim_role& by, note_effect&& effect) {
  if (effect.level == severity::error)
    broken("note", text(by.where()) + ": " + effect.text);
}

void contract_member::trace(sim_role& by, const std::string& what) {
  world_.steps.line(world_.events.now(), text(by.where()), what);
}

}  // namespace quorate::testing
