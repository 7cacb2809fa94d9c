// SPDX-License-Identifier: BSD-3-Clause
// How a replica gives replicated actors the time, and carries out their timers and messages.
#include "actors/machine_extensions.hpp"
#include "runtime/effects/effects_driver.hpp"
#include "runtime/effects/service_rows.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replicated/actor_features.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Without progress for this long, the next member also runs timers or delivers messages.
constexpr duration effects_patience = std::chrono::milliseconds{500};
/// A sleeping shard looks at the calendar this often, because the clock may be set.
constexpr duration timers_watched_every = std::chrono::seconds{5};
/// A faulty handler may fail for every timer, so a group logs only this many different lines per period.
constexpr std::size_t logged_failures_max = 20;
constexpr duration failure_log_period = std::chrono::seconds{10};

}  // namespace

void replica::start_effects(out& o) {
  if (!machine_extensions::of(*setup_.machine).runs_actors())
    return;
  effects_driver::setup own{setup_.self};
  if (setup_.shard) {
    const auto& row = *setup_.shard->row;
    own = {setup_.self, group_id{row.group()}, {row.keyspace(), shard_selector::scope::shard, row.shard()}};
  }
  if (const auto* program = program_features::of(*setup_.machine))
    for (const auto& [feature, version] : program->features())
      if (version > 1 && actor_features::is_actor(feature))
        own.versioned_actors.push_back(feature);
  effects_ = std::make_shared<effects_driver>(std::move(own));
  effects_->clock().set_own(o.node_now(), o.wall_time());
}

bool replica::has_effects() const {
  return effects_ && newest().level() >= actor_effects_level;
}

void replica::stamp(propose& fresh, out& o) {
  for (auto& c : fresh.commands)
    c.time_ms = 0;  // a client may have sent one
  if (!has_effects())
    return;
  effects_->clock().set_own(o.node_now(), o.wall_time());
  const auto& machine = machine_extensions::of(*setup_.machine);
  const auto needs_time = [&](const command& c) {
    return (c.kind == command_kind::machine || c.kind == command_kind::node) &&
           machine.needs_time({c.id, c.done_below, c.kind, c.key, c.body.view()});
  };
  if (intake_.unstamped().empty() && std::ranges::none_of(fresh.commands, needs_time))
    return;
  if (const auto time_ms = effects_->clock().stamp(roster_.members, effects_patience)) {
    fresh.commands.insert(fresh.commands.begin(), intake_.unstamped().begin(), intake_.unstamped().end());
    intake_.unstamped().clear();
    for (auto& c : fresh.commands)
      if (needs_time(c))
        c.time_ms = *time_ms;
    return;
  }
  // This node's clock alone could move the group's time forward for good.
  const auto asked = !intake_.unstamped().empty();
  std::erase_if(fresh.commands, [&](const command& c) {
    if (!needs_time(c))
      return false;
    // An Ack is dropped here; the courier repeats it.
    if (c.id.session != no_session)
      intake_.unstamped().push_back(c);
    return true;
  });
  if (!asked)
    ask_for_clocks(o);
}

void replica::ask_for_clocks(out& o) {
  if (intake_.unstamped().empty())
    return;
  keep_awake(shard_sleep::work::shared, o);
  send_clock_question(group().other_members(), o);
}

void replica::send_clock_question(const std::vector<node_id>& to, out& o) {
  effects_->clock().set_own(o.node_now(), o.wall_time());
  auto question = progress();
  question.set_question(effects_->clock().question());
  tell_progress(to, std::move(question), o);
}

void replica::hear_clock(node_id from, const wire::Applied& msg, out& o) {
  if (!effects_)
    return;
  effects_->clock().set_own(o.node_now(), o.wall_time());
  if (quorate::is_member(newest(), from) && effects_->clock().heard(from, msg))
    send_clock_question({from}, o);
  if (!intake_.unstamped().empty())
    propose_now({}, o);
}

void replica::on(node_id, const courier_replies& msg, out& o) {
  if (!effects_)
    return;
  for (const auto& reply : msg.list)
    effects_->on(reply, o.now());
  serve_effects(o);
}

bool replica::drives_effects() const {
  // Another group has taken this one's place, and may run the same timers.
  const auto is_superseded = shard_ && !shard_->assigned().row->original_keyspace().empty();
  // A lagging replica would repeat what other members have done.
  return group().takes_commands() && !newest().ended() && !is_superseded && !peers_.is_lagging(setup_.self);
}

bool replica::trim_events(out& o) {
  if (newest().level() < event_retention_level || !drives_effects())
    return false;
  auto todo = effects_->trim_events(*setup_.state, roster_.members, o.node_now());
  if (todo.command) {
    keep_awake(shard_sleep::work::shared, o);
    propose_own(command_kind::node, std::move(*todo.command), o);
  }
  return todo.watches;
}

void replica::serve_effects(out& o) {
  if (!has_effects() || state_.running())
    return;
  if (!drives_effects())
    return effects_->stop();
  effects_->clock().set_own(o.node_now(), o.wall_time());
  const auto patience = group().timeout(effects_patience);
  auto todo = effects_->step(*setup_.state, roster_.members, patience, o.now());
  if (todo.busy)
    keep_awake(shard_sleep::work::shared, o);
  if (todo.again_at != time_point::max())
    o.set_timer(replica_timers::run_effects, std::max(todo.again_at - o.now(), duration{0}));
  // send_now: these result from executed batches, which a majority has on disk.
  for (auto& request : todo.requests)
    if (request.shards.keyspace.empty() && !shard_)
      o.send_now(setup_.self, client_requests{{std::move(request)}});
    else
      o.send_now(setup_.self, keyspace_requests{{std::move(request)}});
  if (todo.ack)
    propose_own(command_kind::node, std::move(*todo.ack), o);
  trim_events(o);
}

void replica::watch_timers(out& o) {
  if (!has_effects() || !shard_ || !shard_->sleep.asleep())
    return;
  effects_->clock().set_own(o.node_now(), o.wall_time());
  const auto wait = effects_->until_next_timer(roster_.members);
  if (wait && *wait < effects_driver::awake_before_timer)
    keep_awake(shard_sleep::work::shared, o);
  else if (trim_events(o) || wait)
    o.set_alarm(replica_timers::watch_timers, timers_watched_every);
}

void replica::log_handler_failures(out& o) {
  for (const auto& line : state_.idle().handler_failures()) {
    if (o.node_now() - failures_logged_at_ >= failure_log_period) {
      logged_failures_.clear();
      failures_logged_at_ = o.node_now();
    }
    if (logged_failures_.size() < logged_failures_max && logged_failures_.insert(line).second)
      o.note(severity::warning, line);
  }
}

std::shared_ptr<const store_view> replica::view_for_queries(const out& o) {
  if (!effects_)
    return state_.view();
  effects_->clock().set_own(o.node_now(), o.wall_time());
  return with_query_time(state_.view(), effects_->clock().guess(roster_.members));
}

}  // namespace quorate
