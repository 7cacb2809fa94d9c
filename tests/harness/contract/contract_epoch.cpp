// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_epoch.hpp"

#include "protocols/barriers.hpp"

#include <bit>

namespace quorate::testing {

namespace {

using namespace std::chrono_literals;

constexpr duration contract_deadline = 120s;
/// A waiting replica repeats its barrier and uses sync this often.
constexpr duration replica_patience = 500ms;
/// Ends the faults early for a protocol whose timers are much faster than the seed's pace.
constexpr std::uint64_t fault_steps_max = 20'000;
/// A protocol may keep this many forgotten batches, for example to erase them in bulk.
constexpr std::size_t forgotten_batches_max = 4'096;

}  // namespace

contract_epoch::contract_epoch(contract_world& world, const protocol_context& context)
    : world_(world), log_(world.result, context.members.size(), world.batches) {
  auto own = context;
  for (const auto& one : context.members) {
    own.self = one.id;
    members_.emplace_back(world, log_, own, std::bind_front(&contract_epoch::transmit, this));
  }
  for (auto& one : members_)
    one.start();
}

void contract_epoch::transmit(const origin& from, node_id to, const box& message) {
  const auto receiver = std::ranges::find(members_, to, &contract_member::id);
  // A node drops a message for ID 0, which protocols use for an unknown leader.
  if (to == node_id{})
    return;
  if (receiver == members_.end())
    return world_.result.fail("members", text(from.node) + " sends " + message.type().name + " to " +
                                             text(to) + ", which is not a member");
  if (is_contested_)
    return contest_.transmit(from, *receiver, message);
  if (to == recorded_receiver_)
    recorded_.emplace_back(from, message);
  const auto& now = world_.conditions;
  auto& random = world_.random;
  if (cut_links_.contains({from.node, to}) || random.chance(now.loss))
    return;
  for (auto copies = random.chance(now.duplication) ? 2 : 1; copies > 0; --copies)
    world_.events.after(10us + world_.up_to(random.chance(now.late) ? now.late_max : now.network_max),
                        [receiver, from, message] { receiver->receive(from, message); });
}

void contract_epoch::run_for(duration span) {
  world_.run_for(span, [] { return false; });
}

std::size_t contract_epoch::furthest_position() {
  std::size_t furthest = 0;
  for (auto& one : members_)
    furthest = std::max(furthest, one.is_up() ? one.replica().position() : 0);
  return furthest;
}

bool contract_epoch::is_settled() {
  return log_.waiting().empty() && std::ranges::all_of(members_, [&](contract_member& one) {
           return !one.is_up() ||
                  (!one.replica().has_open_requests() && one.replica().position() == log_.size());
         });
}

void contract_epoch::settle(const std::string& when) {
  constexpr duration step = 5ms;
  for (duration waited = step; waited < contract_deadline; waited += step) {
    run_for(step);
    if (world_.result.failed() || is_settled())
      return;
    if (waited % replica_patience != duration{})
      continue;
    for (auto& one : members_)
      if (one.is_up() && one.replica().position() < furthest_position())
        one.replica().skip_to(furthest_position());
      else if (one.is_up())
        one.replica().repeat_barrier();
  }
  if (!log_.waiting().empty()) {
    const auto [number, at] = *log_.waiting().begin();
    world_.result.fail("proposal", "command " + text(log_.command_of(number).id) + " of " + text(at) +
                                       " is not ordered " + when);
  }
  for (auto& one : members_)
    if (one.is_up())
      one.replica().expect_responses(when);
  world_.result.fail("progress", "the members do not deliver the whole log " + when);
}

void contract_epoch::propose_new(contract_member& at, std::size_t count, std::size_t bytes) {
  std::vector<command> commands(count);
  for (auto& one : commands)
    one = log_.make_command(world_.random, bytes);
  at.replica().request_order(std::move(commands));
}

void contract_epoch::check_service(const std::string& when) {
  const auto on_all = [&](const auto& request) {
    for (auto& one : members_)
      if (one.is_up())
        request(one);
    settle(when);
  };
  const auto read = [](contract_member& at) { at.replica().request_barrier(1); };
  // A read must not depend on a later write.
  if (world_.random.chance(50))
    on_all(read);
  on_all([&](contract_member& at) { propose_new(at, 1); });
  on_all(read);
}

void contract_epoch::draw_conditions(duration pace) {
  world_.conditions = {.network_max = world_.one_of<duration>({300us, 3ms, 10ms}),
                       .sync_max = world_.one_of<duration>({100us, 1ms, 10ms}),
                       .local_max = world_.one_of<duration>({20us, 20us, 2ms}),
                       .late_max = world_.one_of<duration>({20ms, 100ms, 30 * pace}),
                       .late = world_.one_of<double>({0, 10, 30}),
                       .loss = world_.one_of<double>({0, 5, 25}),
                       .duplication = world_.one_of<double>({0, 30}),
                       .reboots = world_.one_of<double>({0, 0, 5, 25})};
}

void contract_epoch::run_faults() {
  auto& random = world_.random;
  // The protocol's timeouts are unknown, so the seeds cover several time scales.
  const auto pace = world_.one_of<duration>({2ms, 6ms, 6ms, 20ms, 20ms, 100ms});
  const auto faults = world_.one_of<double>({0, 5, 20});
  const auto maintenance = world_.one_of<double>({0, 10, 50});
  draw_conditions(pace);
  const auto steps_end = world_.events.steps() + fault_steps_max;
  for (auto left = 200; left > 0 && world_.events.steps() < steps_end && !world_.result.failed(); --left) {
    if (auto& at = any_member(); at.is_up())
      make_request(at);
    else if (random.chance(20))
      at.start();
    if (auto& at = any_member(); at.is_up() && random.chance(maintenance))
      maintain(at);
    if (random.chance(faults))
      strike(any_member(), pace);
    run_for(world_.up_to(pace));
  }
  world_.conditions = {};
  cut_links_.clear();
}

void contract_epoch::run_duel() {
  auto& random = world_.random;
  const auto pace = world_.one_of<duration>({10ms, 30ms, 100ms});
  const auto hub = any_member().id();
  world_.conditions = {.network_max = world_.one_of<duration>({pace / 4, pace}),
                       .reboots = 60,
                       .idle_reboots = world_.one_of<double>({0, 30, 60}),
                       .only_rebooting = hub};
  std::array<std::vector<node_id>, 2> sides;
  for (const auto& one : members_)
    if (one.id() != hub)
      sides.at(sides[0].size() > sides[1].size() ? 1 : 0).push_back(one.id());
  for (const auto left : sides[0])
    for (const auto right : sides[1])
      cut_links_.insert({{left, right}, {right, left}});
  const auto steps_end = world_.events.steps() + fault_steps_max;
  for (auto round = 0; round < 60 && world_.events.steps() < steps_end && !world_.result.failed(); ++round) {
    // Restarting together makes the sides hold their elections at the same time.
    const auto restarts = random.chance(10);
    for (auto& one : members_) {
      if (restarts)
        one.crash();
      one.start();
      if (one.replica().position() < furthest_position())
        one.replica().skip_to(furthest_position());
      if (one.id() != hub)
        propose_new(one, 1);
    }
    run_for(pace);
  }
  world_.conditions = {};
  cut_links_.clear();
}

void contract_epoch::run_contest(std::uint64_t steps) {
  is_contested_ = true;
  contest_.run(steps);
  is_contested_ = false;
}

void contract_epoch::check_floor() {
  auto& random = world_.random;
  auto& late = any_member();
  late.flush_replica();
  late.crash();
  check_service("while one member is down");
  if (world_.result.failed())
    return;
  const auto floor = random.between(late.flushed(), log_.size());
  const auto lower = random.chance(50) ? late.flushed() : 0;
  const auto on_others = [&](const auto& action) {
    for (auto& one : members_)
      if (&one != &late)
        action(one);
    run_for(5ms);
  };
  on_others([](contract_member& one) { one.flush_replica(); });
  on_others([&](contract_member& one) { one.replica().forget_up_to(floor); });
  for (auto restarts = random.below(3); restarts > 0; --restarts)
    on_others([&](contract_member& one) {
      one.crash();
      one.start();
      one.replica().forget_up_to(lower);
    });
  late.start();
  propose_new(late, 1);
  settle("after log truncation");
}

void contract_epoch::check_stale_responses() {
  auto& at = any_member();
  at.crash();
  at.start();
  recorded_receiver_ = at.id();
  at.replica().request_barrier(1);
  settle("after a restart");
  recorded_receiver_ = {};
  at.flush_replica();
  at.crash();
  check_service("while one member is down");
  for (const auto& one : members_)
    cut_links_.emplace(one.id(), at.id());
  run_for(1ms);
  at.start();
  at.replica().request_barrier(1);
  run_for(1ms);
  for (const auto& [from, message] : std::exchange(recorded_, {}))
    at.receive(from, message);
  run_for(10ms);
  cut_links_.clear();
  settle("after a restart");
}

void contract_epoch::make_request(contract_member& at) {
  auto& replica = at.replica();
  const auto choice = world_.random.below(20);
  if (choice < 11)
    propose_new(at, world_.random.between(1, 2));
  else if (choice < 15)
    replica.request_barrier(std::min(world_.ordering.barriers_max, open_barriers::overlapping_max));
  else if (choice < 17)
    replica.request_withdrawal(world_.random);
  else if (choice < 18)
    replica.propose_withdrawn_again();
  else if (world_.random.chance(80))
    replica.repeat_barrier();
  else
    replica.cancel_barriers();
}

void contract_epoch::maintain(contract_member& at) {
  auto& replica = at.replica();
  const auto choice = world_.random.below(5);
  if (choice < 2) {
    at.flush_replica();
  } else if (choice < 4) {
    std::vector<std::size_t> flushed(members_.size());
    std::ranges::transform(members_, flushed.begin(), &contract_member::flushed);
    replica.forget_up_to(reached_by(majority{flushed.size()}.size(), flushed));
  } else if (furthest_position() > 0) {
    replica.skip_to(world_.random.between(std::max<std::size_t>(replica.position(), 1), furthest_position()));
  }
}

void contract_epoch::strike(contract_member& at, duration pace) {
  auto& random = world_.random;
  const auto choice = random.below(10);
  if (choice < 3) {
    for (auto& one : members_)
      if (&one == &at || choice == 0) {
        one.crash();
        if (random.chance(70))
          one.start();
      }
    return;
  }
  cut_links_.clear();
  std::set<node_id> side{at.id()};
  while (choice < 6 && side.size() < members_.size() - majority{members_.size()}.size() + 1)
    side.insert(any_member().id());
  for (const auto& from : members_)
    for (const auto& to : members_)
      if (choice < 7 ? side.contains(from.id()) != side.contains(to.id()) : choice == 7 && random.chance(30))
        cut_links_.emplace(from.id(), to.id());
  if (choice == 6)
    at.stop_clock(world_.up_to(30 * pace));
  world_.steps.line(world_.events.now(), "network", std::to_string(cut_links_.size()) + " links are cut");
}

void contract_epoch::check_majority() {
  std::set<node_id> up;
  while (!majority{members_.size()}.reached(up.size()))
    up.insert(any_member().id());
  for (auto& one : members_)
    if (up.contains(one.id()))
      one.start();
    else
      one.crash();
  check_service("while " + std::to_string(up.size()) + " of " + std::to_string(members_.size()) +
                " members are up");
  for (auto& one : members_)
    one.start();
  check_service("after the faults");
}

void contract_epoch::check_delivery_after_sync() {
  auto& at = any_member();
  auto& replica = at.replica();
  replica.skip_to(replica.position());
  const auto before = replica.deliveries();
  for (auto left = 20; left > 0 && replica.deliveries() == before; --left) {
    propose_new(at, 1);
    // Without sync, which would hide a learner that has stopped.
    for (auto polls = 200; polls > 0 && replica.deliveries() == before; --polls)
      run_for(10ms);
    settle("after a fast-forward");
  }
  if (replica.deliveries() == before)
    world_.result.fail("fast-forward",
                       text(at.id()) + " delivers nothing with the generation of its last fast-forward");
}

void contract_epoch::check_repeated_proposal() {
  auto& replica = any_member().replica();
  const auto repeated = log_.make_command(world_.random, 1);
  for (const auto* when : {"without faults", "again when it is proposed after its delivery"}) {
    replica.request_order({repeated});
    settle(when);
  }
}

void contract_epoch::check_burst(std::size_t count, std::size_t bytes) {
  propose_new(any_member(), count, bytes);
  settle("in a burst of " + std::to_string(count) + " commands of " + std::to_string(bytes) + " bytes");
}

void contract_epoch::check_truncation() {
  const auto watched = log_.make_command(world_.random, 1);
  auto& at = any_member();
  at.replica().request_order({watched});
  const auto keeps_it = [&](const contract_member& one) {
    return contract_log::is_saved_in(one.disk(), watched.id.number.value);
  };
  for (std::size_t round = 1; !world_.result.failed(); ++round) {
    settle("after log truncation");
    // Scanning takes long, so it happens at powers of two.
    if (std::has_single_bit(round) && std::ranges::none_of(members_, keeps_it))
      return;
    if (round == 2 * forgotten_batches_max)
      world_.result.fail("truncation", "a journal still holds a command that was forgotten " +
                                           std::to_string(round - 1) + " batches ago");
    for (auto& one : members_) {
      one.flush_replica();
      one.replica().forget_up_to(log_.size());
    }
    propose_new(at, 1);
  }
}

void contract_epoch::check_stop() {
  auto& at = any_member();
  at.replica().request_step_aside();
  settle("without faults");
  at.crash();
  at.start();
  check_service("after a member has stepped aside and restarted");
}

}  // namespace quorate::testing
