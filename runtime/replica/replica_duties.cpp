// SPDX-License-Identifier: BSD-3-Clause
// How a replica carries out what shard_duties, resting_clocks and effects_driver decide.
#include "actors/ensure.hpp"
#include "runtime/framework/effects/effects_driver.hpp"
#include "runtime/framework/schema/stored_type.hpp"
#include "runtime/replica/program_duties.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/result_confirmation.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A sleeping shard looks at the calendar this often, because the clock may be set.
constexpr duration timers_watched_every = std::chrono::seconds{5};

}  // namespace

void replica::on(node_id, const shard_assignment& msg, out& o) {
  if (!shard_)
    return;
  const auto new_row = msg.row != shard_->assigned().row;
  shard_->assign(msg);
  if (new_row) {
    setup_.known = shard_->holders();
    count_members();
    report_to_all(o);
  }
  if (shard_->copying() && !peers_.ahead_of(next()).empty())
    ask_for_sync(o);
  serve_shard(o);
}

void replica::keep_awake(shard_sleep::work kind, out& o) {
  if (!shard_ || !shard_->sleep.busy(kind, o.now()))
    return;
  o.send_now(setup_.self, shard_sleeps{false});
  resting_.woke();
  if (kind == shard_sleep::work::shared)
    report_to_all(o);
}

void replica::hear_for_duties(node_id from, const wire::Applied& msg, out& o) {
  if (shard_) {
    shard_->mover.heard(from, msg);
    shard_->gap.heard(from);
    if (msg.working())
      keep_awake(shard_sleep::work::local, o);
    serve_shard(o);
  }
  if (!effects_)
    return;
  auto& clock = update_clock(o);
  if (quorate::is_member(newest(), from) && clock.heard(from, msg))
    ask_peers({from}, clock.question(), o);
  if (!intake_.unstamped().empty())
    propose_now({}, o);
}

void replica::serve_shard(out& o) {
  if (!shard_)
    return;
  lag_.check_start(next(), peers_);
  if (shard_->assigned().may_seal && !state_.running())
    shard_->serve_store(group(), o.now());
  shard_->is_announcing = programs_ && programs_->has_outdated_announcement(group());
  if (auto news = shard_->take_progress(group(), lag_, cuts_.has_views()))
    o.send_now(setup_.self, std::move(*news));  // of executed batches, which a majority has on disk
  if (intake_.size() > 0 || !reads_.empty() || shard_->needs_peers(group(), watchers_.feed_waits()))
    keep_awake(shard_sleep::work::shared, o);
  // The mover repeats a change until the record shows it, so its outcome is not needed.
  auto change = shard_->next_change(group(), o.now());
  if (has_programs())
    change = programs_->step_once_confirmed(std::move(change), divergence_.agreed(), o.now());
  if (change)
    propose_own(command_kind::change_cluster, payload{change->SerializeAsString()}, o);
  if (const auto probe = shard_->mover.take_probe())
    ask_peers(probe->to, probe->id, o, newest().protocol());
}

void replica::sleep_when_idle(out& o) {
  if (!shard_)
    return;
  serve_shard(o);
  serve_clocks(o);
  if (!backlog_.empty())
    return keep_awake(shard_sleep::work::shared, o);
  if (!shard_->sleep.working() && !newest().ended() &&
      shard_->clock_awaited(*setup_.machine, *setup_.state, next()))
    keep_awake(shard_sleep::work::shared, o);
  if (!shard_->sleep.about_to_sleep(o.now()))
    return;
  if (!log_.flush_at_rest(*setup_.state, o.now()) || hashes_.running() ||
      !shard_->sleep.try_to_sleep(o.now()))
    return;
  if (programs_)
    programs_->rest();
  resting_.set_wake_up(group(), o);
  o.send_now(setup_.self, shard_sleeps{true});
  watch_timers(o);
}

void replica::serve_clocks(out& o) {
  if (!shard_)
    return;
  if (auto skips = resting_.due_commands(intake_, group(), o.node_now()))
    propose_now(std::move(*skips), o);
  if (!resting_.holds_reads())
    return;
  keep_awake(shard_sleep::work::shared, o);
  auto reads = resting_.release_reads(o);
  // If the replica takes no reads, the edge has been told the reason, and has refused them itself.
  if (reads.empty() || !group().takes_reads())
    return;
  for (auto& read : reads)
    reads_.pending().add(std::move(read));
  open_barrier(o);
}

void replica::expire_keys(out& o) {
  if (newest().level() < timed_keys_level || newest().ended() || !group().takes_commands())
    return;
  const auto turn = std::ranges::find(roster_.members, setup_.self, &member::id) - roster_.members.begin();
  if (const auto step =
          key_pace_.next_step(state_.idle().idempotency_keys(), next(), static_cast<std::size_t>(turn),
                              o.node_now(), majority_clock::to_ms(o.wall_time())))
    propose_own(command_kind::key_expiry, payload{step->encode()}, o);
}

bool replica::has_effects() const {
  return effects_ && newest().level() >= actor_effects_level;
}

majority_clock& replica::update_clock(const out& o) {
  ENSURE(effects_ != nullptr, "a group without actors has no clock");
  effects_->clock().set_own(o.node_now(), o.wall_time());
  return effects_->clock();
}

void replica::ask_for_clocks(out& o) {
  if (intake_.unstamped().empty())
    return;
  keep_awake(shard_sleep::work::shared, o);
  ask_peers(group().other_members(), update_clock(o).question(), o);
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

void replica::serve_effects(out& o) {
  if (read_effects())
    drive_effects(o);
}

bool replica::may_hide_events() const {
  return !effects_ || effects_->may_have_erasures(state_.point().next);
}

bool replica::read_effects() {
  if (!has_effects() || state_.running())
    return false;
  if (!drives_effects()) {
    effects_->stop();
    return false;
  }
  effects_->read_head(*setup_.state, next());
  return true;
}

void replica::drive_effects(out& o) {
  update_clock(o);
  const auto patience = group().timeout(effects_driver::patience_min);
  if (shard_ && !shard_->assigned().row->target().empty())
    effects_->set_standing(node_id{shard_->assigned().row->target(0).id()},
                           lag_.own().pace != member_pace::current);
  auto todo = effects_->step(*setup_.state, roster_.members, patience, o.now());
  if (newest().level() >= schema_level)
    if (auto command = effects_->record_schema(*setup_.state, patience, o.now(), todo))
      propose_own(command_kind::node, std::move(*command), o);
  if (todo.busy)
    keep_awake(shard_sleep::work::shared, o);
  if (todo.again_at != time_point::max())
    o.set_timer(replica_timers::run_effects, std::max(todo.again_at - o.now(), duration{0}));
  // send_now: these result from executed batches, which a majority has on disk.
  for (auto& request : todo.requests) {
    const auto is_tick = std::exchange(todo.begins_with_tick, false);
    const auto is_for_edge = request.shards.keyspace.empty() && !shard_;
    auto message = is_for_edge ? box::of(client_requests{{std::move(request)}})
                               : box::of(keyspace_requests{{std::move(request)}});
    if (is_tick || !confirmation_ || confirmation_->is_open())
      o.send_box({setup_.self}, std::move(message), true);
    else
      confirmation_->hold_request(std::move(message), group(), o);
  }
  if (todo.ack)
    propose_own(command_kind::node, std::move(*todo.ack), o);
  for (auto& zone : effects_->offer_time_zones(*setup_.state, roster_.members, o.node_now()))
    propose_own(command_kind::node, std::move(zone), o);
  trim_events(o);
}

bool replica::trim_events(out& o) {
  if (newest().level() < event_retention_level || !drives_effects())
    return false;
  auto todo = effects_->trim_events(*setup_.state, roster_.members, o.node_now());
  if (todo.command) {
    keep_awake(shard_sleep::work::shared, o);
    propose_own(command_kind::node, std::move(*todo.command), o);
  }
  auto erasing = effects_->sweep_erasures(*setup_.state, state_.idle().erased_responses(), roster_.members,
                                          o.node_now());
  if (erasing.sweep)
    propose_own(command_kind::node, std::move(*erasing.sweep), o);
  if (erasing.erases_responses)
    propose_own(command_kind::key_expiry, payload{std::string{response_erasure::step}}, o);
  return todo.watches || erasing.watches;
}

void replica::watch_timers(out& o) {
  if (!has_effects() || !shard_ || !shard_->sleep.asleep() || newest().ended())
    return;
  update_clock(o);
  const auto wait = effects_->until_next_timer(roster_.members);
  if (wait && *wait < effects_driver::awake_before_timer)
    keep_awake(shard_sleep::work::shared, o);
  else if (trim_events(o) || wait)
    o.set_alarm(replica_timers::watch_timers, timers_watched_every);
}

}  // namespace quorate
