// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/router.hpp"

#include "actors/bytes.hpp"
#include "runtime/messages/opening_nonce.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr timer_tag router_alarm{1};
constexpr timer_tag router_stats_due{2};
/// A barrier is useful for as long as the rules that it confirms are valid, so its timeout is timeouts.rules
/// within these bounds. The lower one serves lookups, and no request waits longer than the upper one.
constexpr duration router_barrier_timeout_min = std::chrono::seconds{10};
constexpr duration router_barrier_timeout_max = std::chrono::seconds{60};
/// A barrier of this age is given up as soon as no majority is reachable.
constexpr duration router_barrier_slow = std::chrono::seconds{2};
/// The edge replies by the timeout, and the view follows at once unless this node's replica is quarantined.
constexpr duration router_barrier_grace = std::chrono::seconds{1};
constexpr duration router_barrier_pause = std::chrono::milliseconds{50};
/// Of clients' messages that wait for one barrier.
constexpr std::size_t held_external_bytes_max = std::size_t{16} << 20;

shard_router_setup core_setup_of(const router_setup& setup, std::shared_ptr<routing_policy> policy) {
  shard_router_setup core;
  core.caller = setup.boot.value;
  core.next_nonce = [self = setup.self, boot = setup.boot, count = std::uint64_t{0}]() mutable {
    return edge_nonce(self, boot, count++);
  };
  core.self = setup.self;
  core.writes_max = core.reads_max = setup.limits.requests_max;
  core.bytes_max = setup.limits.bytes_max;
  core.session_window = setup.session_window;
  core.policy = std::move(policy);
  if (setup.account)
    core.account = setup.account;
  core.answers = setup.answers;
  return core;
}

std::size_t bytes_of_submission(const pool_submission& held) {
  auto bytes = sizeof held;
  for (const auto& call : held.calls.list)
    bytes += sizeof call + call.body.size();
  return bytes;
}

client_request as_unchecked(client_request request) {
  request.who.generation = unchecked_generation;
  return request;
}

}  // namespace

router::router(const router_setup& setup)
    : self_(setup.self), barrier_timeout_(std::clamp(setup.settings.rules_valid_for,
                                                     router_barrier_timeout_min, router_barrier_timeout_max)),
      admission_(std::make_shared<keyspace_admission>(setup.settings)),
      core_(core_setup_of(setup, admission_)), external_(*admission_), has_pool_roles_(setup.has_pool_roles) {
}

// send_now, everywhere in this role: it saves nothing.

// --- the gateway's requests ----------------------------------------------------------------------

void router::on(node_id, const keyspace_requests& msg, out& o) {
  for (const auto& request : msg.list)
    if (request.from_node && request.shards.keyspace.empty())
      o.send_now(self_, client_requests{{request}});  // from a shard to an actor in group 0
    else if (!request.who.name.empty() && view_ && marks_unchecked(*view_))
      core_.submit(as_unchecked(request), o.now());
    else
      core_.submit(request, o.now());
  renew_rules(o.now());
  finish_turn(o);
}

void router::on(node_id, const keyspace_subscribe& msg, out& o) {
  core_.subscribe(msg.request, o.now());
  finish_turn(o);
}

void router::on(node_id, const keyspace_credit& msg, out& o) {
  core_.credit(msg.credit);
  finish_turn(o);
}

void router::on(node_id from, const shard_replies& msg, out& o) {
  // After a stall, this message may be handled ahead of the timer.
  end_streams_if_stale(o);
  if (msg.external) {
    auto replies = external_.filter(msg);
    replies.relayed = from;
    o.send_now(self_, external_replies{std::move(replies)});
  } else {
    core_.on(from, msg, o.now());
  }
  finish_turn(o);
}

// --- C++ clients ---------------------------------------------------------------------------------

void router::on(node_id, const external_calls& msg, out& o) {
  if (!admit(msg, false, o)) {
    if (next_waiters_.bytes < held_external_bytes_max) {
      next_waiters_.bytes += wire_size(msg.calls);
      next_waiters_.calls.push_back(msg);
    } else {
      admit(msg, true, o);
    }
  }
  renew_rules(o.now());
  finish_turn(o);
}

bool router::admit(const external_calls& msg, bool final, out& o) {
  if (!view_ || !view_->moved.empty()) {
    send({{}, external_admission::refuse(msg.calls, errc::moved, {})}, o, msg.calls.relay_to);
    return true;
  }
  auto result = external_.admit(msg, *view_, core_, final, o.now());
  if (!result)
    return false;
  const auto is_write = [](const command_call& c) { return c.what.kind == command_kind::machine; };
  for (const auto& calls : result->to_service.list)
    if (const auto writes = std::ranges::count_if(calls.commands, is_write); writes > 0)
      core_.stats().keyspaces[view_->map->find(calls.group)->keyspace()].commands +=
          static_cast<std::uint64_t>(writes);
  send(std::move(*result), o, msg.calls.relay_to);
  return true;
}

void router::send(external_admission::verdicts result, out& o, node_id relay_to) const {
  result.to_client.relayed = relay_to;
  if (!result.to_service.list.empty())
    o.send_now(relay_to != node_id{} ? relay_to : self_, std::move(result.to_service));
  if (!result.to_client.list.empty())
    o.send_now(self_, external_replies{std::move(result.to_client)});
}

void router::on(node_id, const external_gone& msg, out& o) {
  const auto is_gone = [&](const external_calls& held) { return held.calls.caller == msg.client; };
  std::erase_if(next_waiters_.calls, is_gone);
  if (barrier_)
    std::erase_if(barrier_->waiters.calls, is_gone);
  send({external_.forget(msg.client), {}}, o);
}

void router::on(node_id, const routes_request& msg, out& o) {
  const auto* routes = core_.find(msg.keyspace);
  if ((routes != nullptr && !routes->dropping && !msg.current) ||
      next_waiters_.bytes >= held_external_bytes_max) {
    answer(msg, false, o);
    return;
  }
  next_waiters_.bytes += sizeof msg + msg.keyspace.size();
  next_waiters_.routes.push_back(msg);
  finish_turn(o);
}

void router::answer(const routes_request& request, bool current, out& o) const {
  routes_reply reply{request.client, request.id};
  reply.routes.name = request.keyspace;
  const auto* routes = core_.find(request.keyspace);
  if (auto refusal = admission_->check_owner(); refusal.code != errc::ok) {
    reply.code = refusal.code;
    reply.why = std::move(refusal.why);
  } else if (routes != nullptr && !routes->dropping) {
    reply.routes = *routes;
    std::set<node_id> named;
    for (const auto& shard : routes->shards)
      named.insert(shard.nodes.begin(), shard.nodes.end());
    for (const auto& parent : routes->parents)
      named.insert(parent.route.nodes.begin(), parent.route.nodes.end());
    for (const auto& [id, node] : nodes_in(*view_->record))
      if (named.contains(id))
        reply.nodes.push_back({id, node->name(), node->address()});
  } else if (current) {
    reply.code = errc::no_such_keyspace;
    reply.why = admission_->why_unknown(request.keyspace);
  } else {
    reply.code = errc::no_quorum;
    reply.why = "this node could not look the keyspace up with a majority of the cluster's voting members";
  }
  o.send_now(self_, std::move(reply));
}

// --- pools ---------------------------------------------------------------------------------------

void router::on(node_id, const pool_submission& msg, out& o) {
  const auto is_ordered = msg.calls.client != 0 || (!msg.calls.list.empty() &&
                                                    has_verb(msg.calls.list.front().body, pool_verb::cancel));
  const auto has_earlier = [&](const barrier_waiters& waiters) {
    return is_ordered && std::ranges::any_of(waiters.pool_calls, [&](const auto& held) {
             return held.calls.client == msg.calls.client;
           });
  };
  if (has_earlier(next_waiters_) || (barrier_ && has_earlier(barrier_->waiters)) || !admit(msg, false, o)) {
    next_waiters_.pool_calls.push_back(msg);
    next_waiters_.bytes += bytes_of_submission(msg);
    if (next_waiters_.bytes >= held_external_bytes_max)
      release_pool_calls(o);
  }
  renew_rules(o.now());
  finish_turn(o);
}

bool router::admit(const pool_submission& msg, bool final, out& o) {
  auto admitted = admit_pool_calls(msg, *admission_, view_.get(), final, o.now());
  if (admitted)
    o.send_now(self_, std::move(*admitted));
  return admitted.has_value();
}

void router::release_pool_calls(out& o) {
  if (barrier_)
    for (const auto& held : std::exchange(barrier_->waiters.pool_calls, {}))
      admit(held, true, o);
  for (const auto& held : std::exchange(next_waiters_.pool_calls, {})) {
    next_waiters_.bytes -= bytes_of_submission(held);
    admit(held, true, o);
  }
}

// --- the view ------------------------------------------------------------------------------------

void router::on(node_id, const router_view& msg, out& o) {
  const auto before = std::exchange(view_, msg.view);
  admission_->set_view(view_);
  if (has_pool_roles_) {
    o.send_now(self_, pool_router_view{view_});
    o.send_now(self_, pool_service_view{view_});
  }
  if (!before || before->map != view_->map)
    update_routes(before ? before->map.get() : nullptr);
  update_hints(before ? &before->health : nullptr, o.now());
  if (before && (before->rules != view_->rules || before->moved != view_->moved))
    check_streams(o);
  end_barrier_if_visible(o);
  finish_turn(o);
}

void router::update_routes(const shard_map* before) {
  const auto& map = *view_->map;
  if (before != nullptr)
    for (const auto& [name, keyspace] : before->keyspaces())
      if (map.find(name) == nullptr || map.version() < before->version())
        core_.remove(name);
  for (const auto& [name, keyspace] : map.keyspaces()) {
    const auto* old = before != nullptr && core_.find(name) != nullptr ? before->find(name) : nullptr;
    if (old == nullptr || old->shards != keyspace.shards || before->history() != map.history() ||
        old->settings.dropping() != keyspace.settings.dropping() || !core_.find(name)->parents.empty())
      core_.update(routes_of(map, keyspace));
  }
}

void router::update_hints(const health_by_node* before, time_point now) {
  static const health_by_node none;
  const auto& old = before != nullptr ? *before : none;
  // Only changes, because the core may know better from a reply.
  for (const auto& [node, health] : view_->health)
    if (const auto known = old.find(node); known == old.end() || known->second != health)
      core_.set_hint(node, {health.reachable || node == self_, health.disk >= disk_level::full}, now);
  for (const auto& [node, health] : old)
    if (!view_->health.contains(node))
      core_.set_hint(node, {}, now);
}

void router::check_streams(out& o) {
  core_.check_streams(o.now());
  for (auto& ended : external_.check_streams(o.now()))
    send(std::move(ended), o);
}

void router::end_streams_if_stale(out& o) {
  if (admission_->rules_too_old(o.now()) && has_streams())
    check_streams(o);
}

// --- barriers of group 0 -------------------------------------------------------------------------

void router::renew_rules(time_point now) {
  if (const auto from = admission_->renew_from(); from && now >= *from && !barrier_)
    next_waiters_.renewal = true;
}

void router::begin_barrier(out& o) {
  client_request read;
  read.id = request_token(router_edge, ++barriers_);
  read.kind = request_kind::read;
  read.timeout = barrier_timeout_;
  read.about_keyspaces = true;
  barrier_ = barrier{read.id, o.now(), std::exchange(next_waiters_, {})};
  o.send_now(self_, client_requests{{std::move(read)}});
}

void router::on(node_id, const router_replies& msg, out& o) {
  auto replies = msg.list;
  return_to_couriers(replies, self_, o);
  for (const auto& reply : replies) {
    if (is_lease_token(reply.id))
      o.send_now(self_, lease_reply{reply});
    if (!barrier_ || reply.id != barrier_->id)
      continue;
    byte_reader in{reply.body.view()};
    const auto map = in.little<std::uint64_t>();
    const auto rules = in.little<std::uint64_t>();
    if (reply.code == errc::ok && in.ok()) {
      barrier_->versions = {map, rules};
      end_barrier_if_visible(o);
      continue;
    }
    // The edge may learn of a removal before the view does. The view then decides all that waits.
    if (reply.code == errc::moved && view_ && !view_->moved.empty()) {
      end_barrier(shard_router::lookup::done, o);
      continue;
    }
    const auto may_succeed = reply.code == errc::overloaded || reply.code == errc::moved ||
                             (reply.code == errc::no_quorum && (!view_ || view_->majority));
    end_barrier(may_succeed ? shard_router::lookup::failed : shard_router::lookup::unavailable, o);
  }
  finish_turn(o);
}

void router::end_barrier_if_visible(out& o) {
  if (!barrier_ || !barrier_->versions || !view_)
    return;
  const auto [map, rules] = *barrier_->versions;
  if (view_->map->version() < map || view_->rules->version() < rules)
    return;
  const auto were_too_old = admission_->rules_too_old(o.now());
  admission_->confirm(barrier_->began);
  // This barrier took longer than the rules are valid, but the next one may not.
  if (admission_->rules_too_old(o.now()))
    return end_barrier(shard_router::lookup::failed, o);
  end_barrier(shard_router::lookup::done, o);
  if (were_too_old)
    retry_waiters(o);
}

void router::end_barrier_if_overdue(out& o) {
  if (!barrier_)
    return;
  const auto age = o.now() - barrier_->began;
  if (age >= router_barrier_slow && view_ && !view_->majority)
    end_barrier(shard_router::lookup::unavailable, o);
  else if (age >= barrier_timeout_ + router_barrier_grace)
    end_barrier(shard_router::lookup::failed, o);
}

void router::retry_waiters(out& o) {
  core_.retry_held(o.now());
  for (auto& held : std::exchange(next_waiters_.calls, {}))
    if (admit(held, false, o))
      next_waiters_.bytes -= wire_size(held.calls);
    else
      next_waiters_.calls.push_back(std::move(held));
}

void router::end_barrier(shard_router::lookup result, out& o) {
  if (!barrier_)
    return;
  const auto waiters = std::move(barrier_->waiters);
  barrier_.reset();
  if (result != shard_router::lookup::done)
    next_barrier_from_ = o.now() + router_barrier_pause;
  for (const auto& keyspace : waiters.lookups)
    core_.looked_up(keyspace, result, o.now());
  // Clients retry by themselves, so they wait for one barrier only.
  for (const auto& calls : waiters.calls)
    admit(calls, true, o);
  for (const auto& calls : waiters.pool_calls)
    admit(calls, true, o);
  for (const auto& request : waiters.routes)
    answer(request, result == shard_router::lookup::done, o);
}

// --- time and output -----------------------------------------------------------------------------

void router::on(timer_tag tag, out& o) {
  if (tag == router_stats_due) {
    stats_due_ = false;
    o.send_now(self_, std::exchange(core_.stats(), {}));
    return;
  }
  alarm_ = distant_future;
  finish_turn(o);
}

void router::finish_turn(out& o) {
  const auto now = o.now();
  end_barrier_if_overdue(o);
  end_streams_if_stale(o);
  auto effects = core_.take(now);
  for (auto& [node, calls] : effects.calls)
    o.send_now(node, std::move(calls));
  return_to_couriers(effects.replies, self_, o);
  if (!effects.replies.empty())
    o.send_now(self_, client_replies{std::move(effects.replies)});
  if (!effects.parts.empty())
    o.send_now(self_, feed_parts{std::move(effects.parts)});
  std::ranges::move(effects.lookups, std::back_inserter(next_waiters_.lookups));

  if (has_streams())
    renew_rules(now);
  if (!barrier_ && !next_waiters_.empty() && now >= next_barrier_from_)
    begin_barrier(o);
  if (!core_.stats().keyspaces.empty() && !std::exchange(stats_due_, true))
    o.set_timer(router_stats_due, routing_stats::interval);
  if (const auto due = next_alarm(now); due < alarm_) {
    alarm_ = due;
    o.set_timer(router_alarm, std::max(due - now, duration{0}));
  }
}

time_point router::next_alarm(time_point now) const {
  auto due = core_.due().value_or(distant_future);
  if (barrier_ && now < barrier_->began + router_barrier_slow)
    due = std::min(due, barrier_->began + router_barrier_slow);
  else if (barrier_)
    due = std::min(due, barrier_->began + barrier_timeout_ + router_barrier_grace);
  else if (!next_waiters_.empty())
    due = std::min(due, next_barrier_from_);
  if (has_streams())
    for (const auto& at : {admission_->renew_from(), admission_->valid_until()})
      if (at && *at > now)
        due = std::min(due, *at);
  return due;
}

void router::verify() const {
  core_.verify();
  ENSURE(core_.due().value_or(distant_future) >= alarm_, "router: a timeout has no timer");
  ENSURE(next_waiters_.empty() || barrier_ || alarm_ <= next_barrier_from_,
         "router: requests wait for a barrier that never begins");
}

}  // namespace quorate
