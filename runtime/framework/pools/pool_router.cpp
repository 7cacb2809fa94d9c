// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_router.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag pool_router_alarm{1};
/// A node that stops, or misses other nodes, returns the calls that have had no instance for this long.
constexpr duration unserved_for_max = std::chrono::milliseconds{400};
constexpr duration client_remembered_for = std::chrono::minutes{1};

failure node_is_stopping() {
  return {errc::shutting_down, "this node is stopping; the call was not executed"};
}

failure round_was_returned() {
  return {errc::no_quorum, "this node cannot route calls at the moment; the call was not executed"};
}

failure no_reachable_instance(const pool_queue& pool) {
  return {errc::no_instance,
          "no instance of " + quoted(pool.name()) +
              " was reachable by the deadline; the call was not executed (see quorate pool list)"};
}

pool_result result_with(errc code, payload body) {
  return {0, code, may_query_elsewhere(code) && code != errc::overloaded, false, std::move(body)};
}

}  // namespace

pool_router::pool_router(pool_role_setup setup) : setup_(std::move(setup)) {}

// send_now, everywhere in this role: it saves nothing.

// --- calls ---------------------------------------------------------------------------------------

void pool_router::on(node_id, const admitted_calls& msg, out& o) {
  if (msg.calls.client != 0) {
    auto& caller = clients_[msg.calls.client];
    caller.heard_at = o.now();
    caller.stays = msg.calls.stays;
    caller.is_awaited = !msg.calls.stays && !msg.calls.has_left;
    poll_at_ = std::min(poll_at_, o.now() + pool_poll_interval);
  }
  for (const auto& request : msg.calls.list)
    if (has_verb(request.body, pool_verb::cancel))
      cancel(msg, pool_cancellation::parse(request.body), o.now());
    else
      admit(msg, request, o.now());
  finish_turn(o);
}

void pool_router::admit(const admitted_calls& msg, const pool_request& request, time_point now) {
  const auto timeout = std::min(std::chrono::milliseconds{request.timeout_ms}, limits::pool_time_max);
  routed_call call{nullptr, ++arrivals_,   msg.calls.client, msg.calls.round, request.id,
                   now,     now + timeout, msg.user,         request.body,    request.is_idempotent};
  if (const auto refusal = msg.refusals.find(request.id); refusal != msg.refusals.end())
    return refuse(call, refusal->second);
  const auto envelope = parse_envelope(request.body.view().substr(1));
  ENSURE(envelope, "a malformed call was admitted");
  const auto is_broadcast = has_verb(request.body, pool_verb::broadcast);
  const auto found =
      directory_.find(*envelope, is_broadcast, view_ ? view_->record->level() : virtual_actors_level);
  if (const auto* unknown = std::get_if<failure>(&found))
    return refuse(call, *unknown);
  call.pool = std::get<pool_queue*>(found);
  if (stage_ > (msg.calls.stays ? stage::draining : stage::serving))
    return refuse(call, node_is_stopping());
  if (is_round_returned(call))
    return refuse(call, round_was_returned());
  if (const auto full = check_room(call)) {
    ++call.pool->figures.results[full->code];
    return refuse(call, *full);
  }
  if (is_broadcast)
    broadcast(std::move(call), now);
  else
    enqueue(std::move(call), now);
}

void pool_router::enqueue(routed_call call, time_point now) {
  ++calls_;
  bytes_ += call.bytes();
  expire_at_ = std::min(expire_at_, call.deadline);
  auto& pool = *call.pool;
  use(pool, now);
  pool.add(std::move(call));
}

void pool_router::broadcast(routed_call call, time_point now) {
  if (call.pool->nodes().empty())
    return refuse(call, {errc::no_instance,
                         "no node runs " + quoted(call.pool->name()) + "; the call was not executed"});
  const auto known = nodes_in(*view_->record);
  std::map<node_id, std::string> names;
  for (const auto node : call.pool->nodes())
    names[node] = known.at(node)->name();
  for (auto& part : broadcasts_.begin(std::move(call), names))
    enqueue(std::move(part), now);
}

void pool_router::cancel(const admitted_calls& msg, const pool_cancellation& cancelled, time_point now) {
  const auto is_meant = [&](const routed_call& call) {
    return call.client == msg.calls.client &&
           (cancelled.ids.empty() || std::ranges::binary_search(cancelled.ids, call.id)) &&
           call.user == msg.user && (cancelled.is_explicit || call.pool->cancels_abandoned());
  };
  for (auto& [name, pool] : directory_.queues)
    for (const auto& call : pool.remove_waiting_if(is_meant))
      fail(call, cancelled_call(), now);
  for (auto& [node, channel] : channels_)
    channel.cancel_if(is_meant, now);
}

status pool_router::check_room(const routed_call& call) const {
  const auto own = call.pool->waiting_calls() + call.pool->open_calls();
  if ((calls_ < setup_.limits.requests_max ||
       own < std::min(pool_reserved_calls, setup_.limits.requests_max)) &&
      (bytes_ + call.bytes() <= setup_.limits.bytes_max || own == 0))
    return std::nullopt;
  return failure{errc::overloaded,
                 "the queue of the pool " + quoted(call.pool->name()) + " is full: this node holds " +
                     std::to_string(calls_) + " calls of " + std::to_string(bytes_) +
                     " bytes (limits.requests-in-flight, and 64 MiB); the call was not executed"};
}

void pool_router::use(pool_queue& pool, time_point now) {
  if (!pool.is_in_use(now))
    poll_at_ = now;
  pool.use(now);
}

void pool_router::on(node_id from, const channel_results& msg, out& o) {
  const auto found = channels_.find(from);
  if (found == channels_.end() || msg.router_boot != setup_.boot || msg.service_boot < found->second.boot())
    return;
  auto& channel = found->second;
  const auto was_known = channel.is_responsive(o.now()) && msg.service_boot == channel.boot();
  if (msg.service_boot > channel.boot())
    for (auto& sent : channel.restart(msg.service_boot))
      lose(from, std::move(sent), "has restarted", o.now());
  if (channel.hear(msg, o.now()) || !was_known)
    for (auto& [name, pool] : directory_.queues)
      pool.refresh(from, o.now());
  for (const auto& result : msg.list)
    if (auto sent = channel.settle(result))
      settle(from, std::move(*sent), result, o.now());
  finish_turn(o);
}

void pool_router::settle(node_id node, sent_call sent, const channel_result& result, time_point now) {
  auto& call = sent.call;
  call.pool->close(node, sent, &result, now);
  if (result.fate == call_fate::refused)
    return requeue(std::move(call), now);
  // With invalid_command, no handler has run. Another node's program may have the message, or other fields.
  if (result.code == errc::invalid_command && call.pool->is_singleton() == false &&
      !call.is_part_of_broadcast()) {
    call.lacking.push_back(node);
    if (result.fate == call_fate::finished)
      call.undecodable = std::make_shared<const std::string>(result.body.view());
    return requeue(std::move(call), now);
  }
  if (result.code == errc::ok || result.code == errc::precondition_failed ||
      result.code == errc::unknown_outcome)
    finish(call, result_with(result.code, result.body), now);
  else
    fail(call, {result.code, std::string{result.body.view()}}, now);
}

void pool_router::lose(node_id node, sent_call sent, std::string_view why, time_point now) {
  auto& call = sent.call;
  call.pool->close(node, sent, nullptr, now);
  if (call.is_idempotent && now < call.deadline && !std::exchange(call.may_have_run, true)) {
    ++call.pool->figures.repeats;
    return requeue(std::move(call), now);
  }
  const auto nodes = nodes_in(*view_->record);
  const auto name = nodes.contains(node) ? nodes.at(node)->name() : text(node);
  finish(call,
         result_with(errc::unknown_outcome, payload{"the node " + name + " " + std::string{why} +
                                                    "; the call may or may not have been executed"}),
         now);
}

void pool_router::requeue(routed_call call, time_point now) {
  if (call.is_cancelled)
    return fail(call, cancelled_call(), now);
  if (is_round_returned(call))
    return fail(call, round_was_returned(), now);
  call.pool->add(std::move(call));
}

// --- results -------------------------------------------------------------------------------------

void pool_router::finish(const routed_call& call, pool_result result, time_point now) {
  ENSURE(calls_ > 0 && bytes_ >= call.bytes(), "a call is finished twice");
  --calls_;
  bytes_ -= call.bytes();
  ++call.pool->figures.results[result.code];
  call.pool->figures.time += now - call.arrived;
  respond(call, std::move(result));
}

void pool_router::fail(const routed_call& call, const failure& why, time_point now) {
  if (!call.may_have_run)
    return finish(call, result_with(why.code, payload{why.message}), now);
  finish(
      call,
      result_with(
          errc::unknown_outcome,
          payload{"the call may have been executed by a node that has failed, and could not be repeated (" +
                  std::string{to_string(why.code)} + ")"}),
      now);
}

void pool_router::refuse(const routed_call& call, const failure& why) {
  respond(call, result_with(why.code, payload{why.message}));
}

void pool_router::respond(const routed_call& call, pool_result result) {
  if (call.is_part_of_broadcast()) {
    if (auto ended = broadcasts_.add_result(call, result))
      respond(ended->call, result_with(errc::ok, std::move(ended->response)));
    return;
  }
  if (call.client == 0)
    return replies_.list.push_back({token{call.id}, result.code, std::move(result.body)});
  result.id = call.id;
  result.is_unordered = call.pool != nullptr && call.pool->is_singleton() == false;
  // An instance would try again until its drain is over.
  if (result.code == errc::shutting_down && call.user.starts_with(pool_prefix) && call.pool != nullptr &&
      call.pool->nodes() == std::vector{setup_.self})
    result.is_returned = false;
  if (result.is_returned) {
    auto& caller = clients_[call.client];
    has_returned_call_ = has_returned_call_ || call.client_round > caller.returned_round;
    caller.returned_round = std::max(caller.returned_round, call.client_round);
  }
  results_[call.client].list.push_back(std::move(result));
}

bool pool_router::is_round_returned(const routed_call& call) const {
  const auto caller = clients_.find(call.client);
  return caller != clients_.end() && call.client_round <= caller->second.returned_round;
}

// --- the cluster and the node --------------------------------------------------------------------

void pool_router::on(node_id, const pool_router_view& msg, out& o) {
  const auto before = std::exchange(view_, msg.view);
  if (before && before->record == view_->record)
    return;
  auto advertised = advertised_pools(*view_->record);
  for (const auto& [name, nodes] : advertised)
    directory_.add(name);
  for (auto& [name, pool] : directory_.queues) {
    std::map<node_id, pool_channel*> nodes;
    const auto& listed = advertised[pool.listed_name()];
    for (const auto node : listed)
      nodes[node] = &channels_.try_emplace(node, node, setup_).first->second;
    if (pool.is_in_use(o.now()) && pool.nodes() != listed)
      poll_at_ = o.now();
    pool.set_nodes(nodes, setup_.self, o.now());
  }
  finish_turn(o);
}

void pool_router::on(node_id, const service_drains& msg, out& o) {
  if (stage_ == stage::serving)
    o.send_now(setup_.self, pool_results{0, true});
  stage_ = std::max(stage_, msg.is_done ? stage::closing : stage::draining);
  finish_turn(o);
}

void pool_router::on(node_id, const pool_start_failed& msg, out& o) {
  auto& pool = directory_.queues.at(msg.pool);
  use(pool, o.now());
  pool.watched_since = pool.watched_since.value_or(o.now());
  finish_turn(o);
}

void pool_router::on(node_id, const client_backlog& msg, out& o) {
  for (auto& [name, pool] : directory_.queues) {
    if (msg.is_full)
      pool.hold(msg.client);
    else
      pool.release(msg.client);
  }
  finish_turn(o);
}

void pool_router::on(node_id, const survey_pools& msg, out& o) {
  if (!view_ || !surveys_.add(msg.id, o.now())) {
    replies_.list.push_back({msg.id, view_ ? errc::overloaded : errc::not_founded,
                             payload{"this node cannot list the pools at the moment"}});
  } else {
    for (auto& [name, pool] : directory_.queues)
      pool.use(o.now());
    poll_at_ = o.now();
  }
  finish_turn(o);
}

// --- time ----------------------------------------------------------------------------------------

void pool_router::on(timer_tag, out& o) {
  alarm_ = time_point::max();
  finish_turn(o);
}

void pool_router::poll(time_point now) {
  abandon_silent(now);
  auto is_in_use = false;
  for (auto& [name, pool] : directory_.queues) {
    if (!pool.is_in_use(now))
      continue;
    is_in_use = true;
    pool.refresh_all(now);
    return_unserved(pool, now);
    for (const auto node : pool.nodes())
      channels_.at(node).poll(now);
  }
  for (auto& [node, channel] : channels_)
    if (channel.open_calls() > 0 && channel.polled_at() < now)
      channel.poll(now);
  // A client with calls here may still have one of them returned.
  if (calls_ == 0 || clients_.size() > setup_.limits.requests_max)
    std::erase_if(clients_, [&](const auto& one) {
      return now - one.second.heard_at > client_remembered_for &&
             (calls_ == 0 || one.second.returned_round == 0);
    });
  poll_at_ = is_in_use || !clients_.empty() ? now + pool_poll_interval : time_point::max();
  show_figures(now);
}

void pool_router::abandon_silent(time_point now) {
  for (auto& [node, channel] : channels_) {
    if (channel.is_responsive(now))
      continue;
    const auto is_given_up =
        now - channel.heard_at() >= std::max(channel_given_up_after, setup_.suspect_after);
    const auto is_lost = [&](const sent_call& sent) {
      return is_given_up || (sent.call.is_idempotent && !sent.call.may_have_run) ||
             sent.call.pool->is_replaced(sent);
    };
    for (auto& sent : channel.abandon_if(is_lost))
      lose(node, std::move(sent), "does not respond", now);
  }
}

void pool_router::return_unserved(pool_queue& pool, time_point now) {
  if (pool.waiting_calls() == 0 || pool.has_ready_node())
    return pool.unserved_since.reset();
  pool.unserved_since = pool.unserved_since.value_or(now);
  if (now - *pool.unserved_since < unserved_for_max)
    return;
  if (stage_ == stage::serving && view_->majority)
    return return_unreachable(pool, now);
  const auto why = stage_ != stage::serving
                       ? node_is_stopping()
                       : failure{errc::no_quorum, "this node reaches neither a majority nor an instance of " +
                                                      quoted(pool.name()) + "; the call was not executed"};
  for (const auto& call : pool.remove_waiting_if([](const routed_call&) { return true; }))
    fail(call, why, now);
}

void pool_router::return_unreachable(pool_queue& pool, time_point now) {
  if (!pool.has_silent_node(now))
    return;
  const auto may_move_on = [&](const routed_call& call) {
    const auto caller = clients_.find(call.client);
    return caller != clients_.end() && !caller->second.stays && !call.may_have_run &&
           now - call.arrived >= unserved_for_max;
  };
  for (const auto& call : pool.remove_waiting_if(may_move_on))
    finish(call, {0, errc::no_instance, true, false, payload{no_reachable_instance(pool).message}}, now);
}

void pool_router::return_rest_of_rounds(time_point now) {
  const auto is_returned = [this](const routed_call& call) {
    return !call.may_have_run && !call.is_part_of_broadcast() && is_round_returned(call);
  };
  for (auto& [name, pool] : directory_.queues)
    for (const auto& call : pool.remove_waiting_if(is_returned))
      fail(call, round_was_returned(), now);
  has_returned_call_ = false;
}

void pool_router::expire(time_point now) {
  auto next = time_point::max();
  const auto is_late = [&](const routed_call& call) {
    if (call.deadline > now)
      next = std::min(next, call.deadline);
    return call.deadline <= now;
  };
  for (auto& [name, pool] : directory_.queues)
    for (const auto& call : pool.remove_waiting_if(is_late))
      fail(call,
           pool.has_ready_node(call.lacking)
               ? failure{errc::overloaded, "all instances of " + quoted(pool.name()) +
                                               " were busy until the deadline; the call was not executed"}
               : no_reachable_instance(pool),
           now);
  for (auto& [node, channel] : channels_)
    for (auto& sent : channel.abandon_if([&](const sent_call& one) { return is_late(one.call); }))
      lose(node, std::move(sent), "has not responded by the deadline", now);
  expire_at_ = std::max(next, now + deadline_resolution);
}

void pool_router::show_figures(time_point now) {
  setup_.shared->show_routed(directory_.figures(now, setup_.suspect_after));
}

void pool_router::finish_turn(out& o) {
  const auto now = o.now();
  if (now >= expire_at_)
    expire(now);
  if (now >= poll_at_)
    poll(now);
  if (has_returned_call_)
    return_rest_of_rounds(now);
  auto due = std::min(expire_at_, poll_at_);
  for (auto& [name, pool] : directory_.queues) {
    if (pool.waiting_calls() == 0)
      continue;
    for (const auto& [call, why] : pool.dispatch(now, o.prng()))
      fail(call, why, now);
    due = std::min(due, pool.due(now));
  }
  for (auto& [node, channel] : channels_)
    if (auto calls = channel.take(now))
      o.send_now(node, std::move(*calls));
  if (view_)
    surveys_.answer(directory_.queues, channels_, *view_->record, now, replies_);
  due = std::min(due, surveys_.due());

  for (auto& [number, results] : std::exchange(results_, {})) {
    results.client = number;
    // The node must not stop before these have arrived.
    if (const auto caller = clients_.find(number); caller != clients_.end() && stage_ != stage::serving)
      caller->second.heard_at = now;
    o.send_now(setup_.self, std::move(results));
  }
  if (!replies_.list.empty())
    o.send_now(setup_.self, std::exchange(replies_, {}));
  const auto is_awaited = [&](const auto& one) {
    return one.second.is_awaited && now - one.second.heard_at < setup_.suspect_after;
  };
  if (stage_ == stage::closing && calls_ == 0 && std::ranges::none_of(clients_, is_awaited)) {
    stage_ = stage::closed;
    setup_.shared->drained();
  }
  if (due < alarm_) {
    alarm_ = due;
    o.set_timer(pool_router_alarm, std::max(due - now, duration{0}));
  }
}

void pool_router::verify() const {
  std::size_t waiting = 0;
  std::size_t open = 0;
  for (const auto& [name, pool] : directory_.queues) {
    pool.verify();
    waiting += pool.waiting_calls();
    open += pool.open_calls();
  }
  ENSURE(waiting + open == calls_ && (calls_ > 0 || bytes_ == 0), "pool_router: its calls are miscounted");
  for (const auto& [node, channel] : channels_) {
    channel.verify();
    open -= channel.open_calls();
  }
  ENSURE(open == 0, "pool_router: its pools and channels differ about the open calls");
  ENSURE(calls_ == 0 || alarm_ <= expire_at_, "pool_router: a deadline has no timer");
}

}  // namespace quorate
