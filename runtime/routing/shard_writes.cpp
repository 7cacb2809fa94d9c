// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_writes.hpp"

#include "runtime/messages/lag_errors.hpp"
#include "runtime/routing/lease_upkeep.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// How long a holder keeps an opening. The router repeats it for as long as writes wait.
constexpr duration opening_lifetime = std::chrono::seconds{5};
/// An opening has no deadline, so its back-off would grow to seconds in an outage and hold up later writes.
/// Its attempts therefore start again after this long, or after the round trips that they need.
constexpr duration opening_backoff_span = std::chrono::milliseconds{500};

payload write_in_doubt() {
  static const payload why{"the shard did not confirm the command; it may or may not have been executed, and "
                           "may still be (an idempotency key makes a retry safe)"};
  return why;
}

/// Whether another holder would refuse the command too.
bool is_denial(errc code) {
  return !may_submit_elsewhere(code) && code != errc::no_such_keyspace;
}

/// Removes the elements for which `f`, which may change them, returns true.
template <class Queue, class F>
void drop_queued_if(Queue& queue, F f) {
  auto kept = queue.begin();
  for (auto one = queue.begin(); one != queue.end(); ++one) {
    if (f(*one))
      continue;
    if (kept != one)
      *kept = std::move(*one);
    ++kept;
  }
  queue.erase(kept, queue.end());
}

}  // namespace

void shard_writes::add(routed_request&& request, payload body) {
  wake(request.deadline);
  auto& e = queue_.emplace_back();
  e.routed = std::move(request);
  e.what.body = std::move(body);
  e.rank = ++added_;
}

void shard_writes::requeue(entry& e) {
  auto& again = *queue_.emplace(std::ranges::upper_bound(queue_, e.rank, {}, &entry::rank));
  again.routed = std::move(e.routed);
  again.what.body = e.what.body;
  again.rank = e.rank;
}

void shard_writes::turn_away(entry& e) {
  ended_ = true;
  if (e.routed.names_group())
    context_.reroute(std::move(e.routed), holders_.route().group);
  else
    requeue(e);
}

bool shard_writes::trusts(node_id node) const {
  return context_.setup.at_most_once || node == context_.setup.self;
}

void shard_writes::give_up(entry& e, errc code, const payload& why) {
  if (e.copies > 0 && !e.doubt.empty())
    context_.fail(e.routed, errc::unknown_outcome,
                  payload{std::string{write_in_doubt().view()}.append("; ").append(e.doubt.view())});
  else if (e.copies > 0)
    context_.fail(e.routed, errc::unknown_outcome, write_in_doubt());
  else
    context_.fail(e.routed, code, why.empty() ? why_refused(code, e.routed.request.shards) : why);
}

// --- sending -------------------------------------------------------------------------------------

shard_writes::choices shard_writes::choose(time_point now, node_id after) {
  const auto growing = after == node_id{} && can_send()
                           ? holders_.choose_first(call_kind::growing_write, now)
                           : holders_.choose(call_kind::growing_write, now, after);
  return {growing, growing.found() ? growing : holders_.choose(call_kind::freeing_write, now, after)};
}

shard_holders::choice shard_writes::choice_for(entry& e, const choices& among) {
  auto& request = e.routed.request;
  if (!among.growing.found() && among.freeing.found() && !std::exchange(e.classified, true))
    request.frees_space = request.frees_space || context_.setup.policy->frees_space(request);
  return request.frees_space ? among.freeing : among.growing;
}

void shard_writes::flush(time_point now) {
  if (resend_at_ <= now)
    resend(now);
  if (expired_ && window_.empty()) {
    window_.close();
    expired_ = false;
  }
  if (ended_ && window_.empty()) {
    ended_ = false;
    // A sealed parent still takes the commands of a cut.
    drop_queued_if(queue_, [&](entry& e) {
      if (e.routed.names_group())
        return false;
      context_.reroute(std::move(e.routed), holders_.route().group);
      return true;
    });
  }
  if (!queue_.empty() && !ended_)
    send_queued(now);
}

void shard_writes::send(entry& e, node_id node, time_point now) {
  const auto& request = e.routed.request;
  if (e.attempts.last() == node_id{}) {
    ++counts_.commands;
    counts_.forwarded += node != context_.setup.self ? 1 : 0;
  }
  ++e.copies;
  wake(e.attempts.send(context_, node, now));
  auto& calls = context_.calls.entry(node, holders_.route().group, request.key.size() + e.what.body.size());
  calls.timeout = std::max(calls.timeout, e.routed.deadline - now);
  const auto kind = request.about_cut   ? command_kind::cut
                    : request.from_node ? command_kind::node
                                        : command_kind::machine;
  calls.commands.push_back(
      {{e.what.id, window_.done_below(), kind, request.key, e.what.body, request.idempotency, request.who},
       request.frees_space});
  if (context_.setup.policy->marks_admin(request.who))
    calls.commands.back().what.who.generation = admin_generation;
}

bool shard_writes::can_send() const {
  return window_.is_open() && !expired_ && window_.has_room() && window_.size() < context_.setup.window;
}

void shard_writes::send_queued(time_point now) {
  const auto among = choose(now);
  // The member would refuse them too, but only a write that has not left is certain never to be executed.
  const auto lag = among.growing.found() ? holders_.recent_lag(among.growing.node, now) : lag_status{};
  if (among.growing.refusal != errc::ok || lag.queue_delay > duration{})
    drop_queued_if(queue_, [&](entry& e) {
      const auto& request = e.routed.request;
      const auto is_excess = !request.from_node && !request.about_cut && lag.refuses_write(request.timeout) &&
                             !is_lease_upkeep(e.what.body.view());
      const auto code = is_excess ? errc::overloaded : choice_for(e, among).refusal;
      const auto refused = is_excess || code == errc::disk_full || (code != errc::ok && !request.wait);
      if (refused)
        give_up(e, code, is_excess ? lag_errors::overload(lag.queue_delay) : payload{});
      return refused;
    });
  if (queue_.empty())
    return;
  if (!among.growing.found())
    wake(now + holders_.pause());
  if (!window_.is_open()) {
    open_session(now);
    return;
  }
  while (!queue_.empty() && can_send()) {
    const auto to = choice_for(queue_.front(), among);
    if (!to.found())
      return;
    send(window_.add(std::move(queue_.front())), to.node, now);
    queue_.pop_front();
  }
}

void shard_writes::resend(time_point now) {
  resend_at_ = distant_future;
  std::map<node_id, choices> by_previous;
  window_.each([&](entry& e) {
    if (!e.attempts.waiting())
      return;
    if (ended_ && e.copies == 0 && !e.routed.names_group()) {
      requeue(e);
      window_.complete(e.what.id.number);
      return;
    }
    if (e.attempts.not_before() > now) {
      resend_from(e.attempts.not_before());
      return;
    }
    if (is_denial(e.refusal)) {
      give_up(e, e.refusal, e.why);
      window_.complete(e.what.id.number);
      return;
    }
    const auto [among, fresh] = by_previous.try_emplace(e.attempts.last());
    if (fresh)
      among->second = choose(now, among->first);
    const auto to = choice_for(e, among->second);
    if (to.found()) {
      send(e, to.node, now);
    } else if (to.refusal == errc::disk_full || (to.refusal != errc::ok && !e.routed.request.wait)) {
      give_up(e, to.refusal, {});
      window_.complete(e.what.id.number);
    } else {
      resend_from(now + holders_.pause());
    }
  });
}

time_point shard_writes::opening_restart() const {
  return opening_.first_sent() + std::max(opening_backoff_span, holders_.timeout_min());
}

void shard_writes::open_session(time_point now) {
  if (!opening_.waiting())
    return;
  if (opening_.not_before() > now) {
    wake(opening_.not_before());
    return;
  }
  const auto to = holders_.choose(call_kind::freeing_write, now, opening_.last());
  if (!to.found())
    return;
  if (!nonce_)
    nonce_ = context_.setup.next_nonce();
  if (now >= opening_restart())
    opening_ = {};
  wake(opening_.send(context_, to.node, now));
  wake(opening_restart());
  auto& calls = context_.calls.entry(to.node, holders_.route().group);
  calls.timeout = std::max(calls.timeout, opening_lifetime);
  calls.commands.push_back({session_window<entry>::opening(*nonce_), true});
}

// --- responses -----------------------------------------------------------------------------------

void shard_writes::on_opening(node_id from, const outcome& result, bool refused, time_point now) {
  if (result.id.number.value != nonce_)
    return;
  if (!refused && window_.opened_by(result, nonce_)) {
    opening_.answered(context_, from, now);
    holders_.progress();
  } else if (result.code == errc::ok || result.code == errc::unknown_outcome ||
             may_submit_elsewhere(result.code)) {
    if (opening_.is_at(from))
      opening_.refused(now);
    return;
  } else {
    for (auto& e : std::exchange(queue_, {}))
      if (result.code == errc::no_such_keyspace)
        context_.reroute(std::move(e.routed), holders_.route().group);
      else
        give_up(e, result.code, result.body);
  }
  nonce_.reset();
  opening_ = {};
}

void shard_writes::on_outcome(node_id from, const outcome& result, time_point now) {
  if (result.id.session == session_id{0}) {
    on_opening(from, result, false, now);
    return;
  }
  auto* e = window_.find(result.id);
  if (e == nullptr)
    return;
  if (result.code == errc::unknown_outcome) {
    e->doubt = result.body;
    // Another member finds it in the session, or orders it.
    if (e->attempts.is_at(from)) {
      e->attempts.refused(now);
      resend_from(now);
    }
    return;
  }
  e->attempts.answered(context_, from, now);
  holders_.record(call_kind::growing_write, e->attempts.first(), e->attempts.first_sent(), now);
  holders_.progress();
  if (result.code == errc::session_expired) {
    on_expired(*e, from);
  } else if (result.code == errc::no_such_keyspace) {
    // An ended shard answers from its sessions first, so no copy was executed before the end either.
    turn_away(*e);
  } else {
    context_.finish(
        e->routed,
        {{}, result.code, result.body, result.shown, result.shown_before, e->attempts.first_sent()});
  }
  window_.complete(result.id.number);
}

void shard_writes::on_expired(entry& e, node_id from) {
  expired_ = true;
  if (e.copies > 1 || !trusts(from)) {
    // Another copy may have been executed before the session was evicted.
    context_.fail(e.routed, errc::unknown_outcome, write_in_doubt());
    return;
  }
  requeue(e);
}

void shard_writes::on_refusal(node_id from, const outcome& refusal, time_point now) {
  if (refusal.id.session == session_id{0}) {
    on_opening(from, refusal, true, now);
    return;
  }
  auto* e = window_.find(refusal.id);
  if (e == nullptr || refusal.code == errc::ok)
    return;
  if (trusts(from) && e->copies > 0)
    --e->copies;
  const auto code = refusal.code;
  // A denial is certain only when all copies are refused. The others have until the current attempt times out.
  const auto awaited = is_denial(e->refusal) && e->copies == 0;
  if (!awaited && !e->attempts.is_at(from))
    return;
  if (is_denial(code) && trusts(from) && e->copies > 0) {
    e->refusal = code;
    e->why = refusal.body;
    return;
  }
  auto& request = e->routed.request;
  // Waiting would only prolong an overload of the executors.
  const auto may_wait = request.wait && !has_reason(refusal.body, error_reason::overload);
  if (awaited) {
    give_up(*e, e->refusal, e->why);
  } else if (code == errc::no_such_keyspace && e->copies == 0) {
    turn_away(*e);
  } else if (!may_submit_elsewhere(code) || (code == errc::overloaded && e->copies == 0 && !may_wait)) {
    give_up(*e, code, refusal.body);
  } else {
    if (code == errc::disk_full && request.frees_space) {
      request.frees_space = false;  // the member disagrees
      e->classified = true;
    }
    // The refusal's own text promises too much if another copy is under way.
    if (code == errc::state_differs)
      e->doubt = payload{"the members' states differ, and no majority agrees; see quorate doctor"};
    if (code != errc::moved) {
      e->refusal = code;
      e->why = refusal.body;
    }
    e->attempts.refused(now);
    resend_from(now);
    return;
  }
  window_.complete(refusal.id.number);
}

// --- failures and time ---------------------------------------------------------------------------

void shard_writes::lost(node_id node) {
  if (opening_.is_at(node))
    opening_.abandon();
  window_.each([&](entry& e) {
    if (!e.attempts.is_at(node))
      return;
    e.attempts.abandon();
    resend_from(distant_past);
  });
}

void shard_writes::retire() {
  const auto group = holders_.route().group;
  window_.each([&](entry& e) {
    if (e.copies == 0)
      requeue(e);
    else
      context_.fail(e.routed, errc::unknown_outcome, write_in_doubt());
    window_.complete(e.what.id.number);
  });
  for (auto& e : std::exchange(queue_, {}))
    context_.reroute(std::move(e.routed), group);
}

void shard_writes::tick(time_point now) {
  if (due_ > now)
    return;
  due_ = opening_.check(context_, holders_, 0, now);
  if (const auto restart_at = opening_restart(); now >= restart_at)
    opening_.abandon();
  else if (!opening_.waiting())
    wake(restart_at);
  const auto expire = [&](entry& e) {
    if (e.routed.deadline > now) {
      wake(e.routed.deadline);
      return false;
    }
    give_up(e, e.refusal, e.why);
    return true;
  };
  drop_queued_if(queue_, expire);
  window_.each([&](entry& e) {
    if (expire(e)) {
      window_.complete(e.what.id.number);
    } else if (!e.attempts.waiting()) {
      wake(e.attempts.check(context_, holders_, e.what.body.size(), now));
      if (e.attempts.waiting())
        resend_from(now);
    }
  });
}

void shard_writes::verify() const {
  const auto whose = "router, group " + std::to_string(holders_.route().group.value) + ": ";
  window_.verify(whose);
  for (const auto& e : queue_)
    ENSURE(e.copies == 0 && e.attempts.waiting(), whose + "a command without an ID was sent");
  window_.each([&](const entry& e) {
    ENSURE(due() <= e.routed.deadline, whose + "the deadline of " + text(e.what.id) + " would be missed");
    ENSURE(!e.attempts.waiting() || resend_at_ < distant_future,
           whose + text(e.what.id) + " is never sent again");
  });
  ENSURE(!window_.is_open() || !nonce_, whose + "a second session is being opened");
}

}  // namespace quorate
