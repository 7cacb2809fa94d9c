// SPDX-License-Identifier: BSD-3-Clause
// How a shard's replica wakes resting clocks: for a request, for a checkpoint, and for a deadline.
#include "actors/machine_extensions.hpp"
#include "actors/members.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A read needs no write to succeed, so it goes on with the old clock value after this time.
constexpr duration read_waits_for_clock = std::chrono::milliseconds{500};

}  // namespace

bool replica::may_skip_clocks() const {
  return shard_ && is_member() && !quarantine_.active() && !newest().ended();
}

void replica::observe_clocks(out& o) {
  if (quarantine_.active()) {
    resting_.observe({}, o.node_now());
    clocks_observed_at_.reset();
  } else if (std::exchange(clocks_observed_at_, next()) != next()) {
    resting_.observe(setup_.machine->clocks(machine_view{*setup_.state}), o.node_now());
  }
}

std::vector<command> replica::commands_of(const std::vector<resting_clocks::skip>& skips) {
  std::vector<command> commands;
  for (const auto& skip : skips) {
    auto body = machine_extensions::of(*setup_.machine)
                    .skip_clock(skip.clock, skip.to_ms, skip.rest_until_ms, setup_.self);
    commands.push_back(intake_.own_command(command_kind::node, payload{std::move(body)}, group()));
  }
  return commands;
}

void replica::resume_clocks(propose& fresh, out& o) {
  if (!may_skip_clocks() || !epochs_.is_open())
    return;
  observe_clocks(o);
  const auto skips = commands_of(resting_.resume(o.node_now()));
  fresh.commands.insert(fresh.commands.begin(), skips.begin(), skips.end());
}

bool replica::hold_for_clocks(const query& read, out& o) {
  if (!may_skip_clocks())
    return false;
  observe_clocks(o);
  if (!resting_.lags(o.node_now()))
    return false;
  if (held_reads_.empty())
    held_until_ = o.now() + group().timeout(read_waits_for_clock);
  held_reads_.push_back(read);
  keep_awake(shard_sleep::work::shared, o);
  propose skips;
  resume_clocks(skips, o);
  propose_now(std::move(skips), o);
  return true;
}

void replica::serve_clocks(out& o) {
  if (!shard_)
    return;
  observe_clocks(o);
  if (may_skip_clocks() && epochs_.is_open())
    propose_now(propose{commands_of(resting_.take_due(o.node_now()))}, o);
  if (held_reads_.empty())
    return;
  keep_awake(shard_sleep::work::shared, o);
  if (resting_.lags(o.node_now()) && o.now() < held_until_)
    return;
  auto reads = std::exchange(held_reads_, {});
  // Otherwise the edge has been told the reason, and has refused them itself.
  if (!group().takes_reads())
    return;
  for (auto& read : reads)
    reads_.pending().add(std::move(read));
  open_barrier(o);
}

void replica::set_wake_up(out& o) {
  if (const auto due = resting_.next_due(); due && may_skip_clocks())
    o.set_alarm(replica_timers::wake_up, std::max(*due - o.node_now(), duration{0}));
}

}  // namespace quorate
