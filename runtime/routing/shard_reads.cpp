// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_reads.hpp"

#include "runtime/messages/query_notice.hpp"

namespace quorate {

void shard_reads::add(routed_request&& request, payload body, time_point now) {
  due_ = std::min(due_, request.deadline);
  const auto added =
      open_.emplace_hint(open_.end(), token{++context_.last_id}, entry{std::move(request), std::move(body)});
  if (!send(added->first, added->second, now))
    open_.erase(added);
}

bool shard_reads::send(token id, entry& e, time_point now) {
  if (e.running_until > now) {
    resend_at_ = std::min(resend_at_, e.running_until);
    return true;
  }
  if (e.attempts.not_before() > now) {
    resend_at_ = std::min(resend_at_, e.attempts.not_before());
    return true;
  }
  const auto& request = e.routed.request;
  const auto linearizable = request.kind == request_kind::read;
  const auto kind = linearizable ? call_kind::read : call_kind::local_read;
  const auto after = e.attempts.last();
  const auto to = after == node_id{} ? holders_.choose_first(kind, now) : holders_.choose(kind, now, after);
  if (to.refusal != errc::ok && !request.wait) {
    context_.fail(e.routed, to.refusal, why_refused(to.refusal, request.shards));
    return false;
  }
  if (!to.found()) {
    resend_at_ = std::min(resend_at_, now + holders_.pause());
    return true;
  }
  due_ = std::min(due_, e.attempts.send(context_, to.node, now));
  auto& calls = context_.calls.entry(to.node, holders_.route().group, e.body.size());
  calls.timeout = std::max(calls.timeout, e.routed.deadline - now);
  calls.queries.push_back({id, linearizable, e.body, request.who});
  if (context_.setup.policy->marks_admin(request.who))
    calls.queries.back().who.generation = admin_generation;
  return true;
}

void shard_reads::flush(time_point now) {
  if (resend_at_ > now)
    return;
  resend_at_ = distant_future;
  for (auto one = open_.begin(); one != open_.end();)
    one = !one->second.attempts.waiting() || send(one->first, one->second, now) ? std::next(one)
                                                                                : open_.erase(one);
}

void shard_reads::on(node_id from, const query_result& answer, time_point now) {
  const auto found = open_.find(query_notice::query_of(answer.id));
  if (found == open_.end())
    return;
  auto& e = found->second;
  if (query_notice::is_notice(answer.id)) {
    e.running_at = from;
    e.running_until = now + query_notice::valid_for;
    e.refusal = query_notice::code;
    e.why = query_notice::deadline_error();
    // The node is not stalled, and the response will say nothing about its speed.
    e.attempts = {};
    resend_at_ = std::min(resend_at_, e.running_until);
    return;
  }
  if (from == e.running_at)
    e.running_until = resend_at_ = distant_past;
  const auto code = answer.code;
  // A caller that does not wait is told about overload at once.
  if (may_query_elsewhere(code) && (code != errc::overloaded || e.routed.request.wait)) {
    if (!e.attempts.is_at(from))
      return;
    if (code != errc::moved) {
      e.refusal = code;
      e.why = answer.body;
    }
    e.attempts.refused(now);
    resend_at_ = distant_past;
    return;
  }
  e.attempts.answered(context_, from, now);
  if (e.routed.request.kind == request_kind::read)
    holders_.record(call_kind::read, e.attempts.first(), e.attempts.first_sent(), now);
  holders_.progress();
  auto body = answer.body;
  if (code == errc::no_such_keyspace)
    context_.reroute(std::move(e.routed), holders_.route().group);
  // The own node's reader has charged its responses.
  else if ((code == errc::overloaded && body.empty()) ||
           (from != context_.setup.self && !context_.charge(body)))
    context_.fail(e.routed, errc::overloaded, why_refused(errc::overloaded, e.routed.request.shards));
  else
    context_.finish(e.routed, {{}, code, std::move(body)});
  open_.erase(found);
}

void shard_reads::lost(node_id node) {
  for (auto& [id, e] : open_)
    if (e.attempts.is_at(node) || (e.running_at == node && e.attempts.waiting())) {
      e.attempts.abandon();
      e.running_until = distant_past;
      resend_at_ = distant_past;
    }
}

void shard_reads::retire() {
  for (auto& [id, e] : std::exchange(open_, {}))
    context_.reroute(std::move(e.routed), holders_.route().group);
}

void shard_reads::tick(time_point now) {
  if (due_ > now)
    return;
  due_ = distant_future;
  for (auto one = open_.begin(); one != open_.end();) {
    auto& e = one->second;
    if (e.routed.deadline <= now) {
      context_.fail(e.routed, e.refusal,
                    e.why.empty() ? why_refused(e.refusal, e.routed.request.shards) : e.why);
      one = open_.erase(one);
      continue;
    }
    due_ = std::min({due_, e.routed.deadline, e.attempts.check(context_, holders_, e.body.size(), now)});
    if (e.attempts.waiting())
      resend_at_ = distant_past;
    ++one;
  }
}

}  // namespace quorate
