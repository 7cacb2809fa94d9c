// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_contest.hpp"

#include "protocols/quorum.hpp"

namespace quorate::testing {

namespace {

using namespace std::chrono_literals;

/// Longer than a local message takes, so that a winner is cut off before the others hear of its decision.
constexpr duration contest_latency = 200us;
/// Long enough for the exchanges that one move starts.
constexpr duration contest_move_time = 4ms;
constexpr duration contest_wake_max = 2s;
constexpr std::uint64_t contest_wake_steps_max = 60;
constexpr int contest_moves_max = 40;
constexpr std::size_t contest_link_messages_max = 8;

}  // namespace

void contract_contest::run(std::uint64_t steps) {
  for (auto& one : members_)
    one.hold_timers();
  for (const auto end = world_.events.steps() + steps;
       world_.events.steps() < end && !world_.result.failed();) {
    begin_round();
    compete();
    const auto* first = winner();
    if (first == nullptr)
      continue;
    cut_off_ = {first->id()};
    while (majority{members_.size()}.reached(members_.size() - cut_off_.size() - 1))
      cut_off_.insert(any_connected().id());
    world_.steps.line(world_.events.now(), text(first->id()), "is cut off, with the largest minority");
    world_.conditions.loss = world_.conditions.reboots = world_.conditions.idle_reboots = 0;
    for (auto& one : members_)
      if (!cut_off_.contains(one.id()) && world_.random.chance(50)) {
        one.crash();
        one.start();
      }
    if (world_.random.chance(20))
      any_connected().replica().request_barrier(1);
    compete();
  }
  cut_off_.clear();
  world_.conditions = {};
  for (auto& one : members_)
    one.release_timers();
}

void contract_contest::begin_round() {
  auto& random = world_.random;
  cut_off_.clear();
  if (random.chance(80))
    sent_.clear();
  for (auto& one : members_)
    contested_ = std::max(contested_, one.replica().position());
  for (auto& one : members_) {
    if (one.replica().position() < contested_)
      one.replica().skip_to(contested_);
    one.flush_replica();
    one.replica().forget_up_to(contested_);
  }
  // Attempts fail mostly by power losses or mostly by lost messages. With much of both, few would get as far as a vote.
  const auto has_power_losses = random.chance(50);
  world_.conditions = has_power_losses
                          ? contract_conditions{.loss = 40, .reboots = 25}
                          : contract_conditions{.loss = 60, .reboots = world_.one_of<double>({0, 10})};
  world_.conditions.idle_reboots = world_.one_of<double>({0, 0, 20});
  replays_ = has_power_losses ? 60 : 30;
  stays_ = has_power_losses ? 50 : 0;
}

void contract_contest::compete() {
  contract_member* at = nullptr;
  for (auto left = contest_moves_max; left > 0 && !world_.result.failed() && winner() == nullptr; --left) {
    // Staying with a member lets it retry, and meet the responses to its earlier attempts.
    if (at == nullptr || !world_.random.chance(stays_))
      at = &any_connected();
    if (world_.random.chance(replays_))
      replay(any_connected().id(), *at);
    else
      wake(*at);
    run_for(contest_move_time, [] { return false; });
  }
}

void contract_contest::wake(contract_member& at) {
  const auto writes = [this] {
    std::uint64_t sum = 0;
    for (const auto& one : members_)
      sum += one.writes();
    return sum;
  };
  if (std::ranges::none_of(log_.waiting(), [&](const auto& one) { return one.second == at.id(); }))
    at.replica().request_order({log_.make_command(world_.random, 1)});
  at.release_timers();
  run_for(contest_wake_max, [&, before = writes(), end = world_.events.steps() + contest_wake_steps_max] {
    return writes() > before || world_.events.steps() >= end;
  });
  at.hold_timers();
}

void contract_contest::replay(node_id from, contract_member& to) {
  for (const auto& one : sent_[{from, to.id()}])
    if (world_.random.chance(60))
      deliver(one, to);
}

void contract_contest::transmit(const origin& from, contract_member& to, const box& message) {
  auto& earlier = sent_[{from.node, to.id()}];
  if (earlier.size() == contest_link_messages_max)
    earlier.erase(earlier.begin() + static_cast<std::ptrdiff_t>(world_.random.below(earlier.size())));
  earlier.push_back({from, message});
  if (!world_.random.chance(world_.conditions.loss))
    deliver(earlier.back(), to);
}

void contract_contest::deliver(const sent_message& sent, contract_member& to) {
  world_.events.after(contest_latency + world_.up_to(contest_latency), [this, sent, &to] {
    if (!cut_off_.contains(sent.from.node) && !cut_off_.contains(to.id()))
      to.receive(sent.from, sent.message);
  });
}

void contract_contest::run_for(duration span, const std::function<bool()>& is_done) {
  world_.run_for(span, [&] { return winner() != nullptr || is_done(); });
}

contract_member* contract_contest::winner() {
  for (auto& one : members_)
    if (one.replica().position() > contested_ && !cut_off_.contains(one.id()))
      return &one;
  return nullptr;
}

contract_member& contract_contest::any_connected() {
  for (;;)
    if (auto& one = members_[world_.random.below(members_.size())]; !cut_off_.contains(one.id()))
      return one;
}

}  // namespace quorate::testing
