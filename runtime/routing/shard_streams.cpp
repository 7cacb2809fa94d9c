// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_streams.hpp"

#include "actors/ensure.hpp"
#include "runtime/messages/error_detail.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A renewal keeps the subscription alive, and its response reveals a lost part.
constexpr duration stream_renew_every = std::chrono::milliseconds{500};
constexpr duration stream_silence_max = std::chrono::milliseconds{1'500};
constexpr duration stream_confirm_min = std::chrono::milliseconds{250};
constexpr duration stream_retry_pause = std::chrono::milliseconds{10};
constexpr duration stream_stalled_after = std::chrono::seconds{5};
constexpr std::size_t early_parts_max = 1'024;

std::int64_t signed_cost(const feed_row& row) {
  return static_cast<std::int64_t>(credit_cost(row));
}

}  // namespace

void shard_streams::begin(routed_stream routed, time_point now) {
  auto& s = streams_[routed.request.id];
  static_cast<routed_stream&>(s) = std::move(routed);
  s.unserved_since = now;
  subscribe(s, now);
}

void shard_streams::subscribe(stream& s, time_point now) {
  const auto to = holders_.choose(call_kind::read, now, s.left);
  if (to.refusal != errc::ok && !s.told && context_.setup.stream_timeout) {
    end(s, to.refusal, why_refused(to.refusal, s.request.shards));
    return;
  }
  if (!to.found()) {
    s.retry_at = now + holders_.pause();
    wake(s.retry_at);
    return;
  }
  s.at = subscription{.id = token{++context_.last_id}, .node = to.node, .advanced = now, .renewed = now};
  owners_[s.at->id] = s.request.id;
  send(s, stream_call::step::begin);
  wake(now + stream_confirm_min);
}

void shard_streams::send(const stream& s, stream_call::step what) {
  if (!s.at)
    return;
  stream_call call{s.at->id, what,
                   static_cast<std::uint64_t>(std::max<std::int64_t>(s.at->received + s.credits, 0))};
  if (what == stream_call::step::begin) {
    // The last row arrives again and is dropped. If it was compacted meanwhile, the owner sees the gap in the
    // positions.
    const auto reached = s.last ? feed_row{*s.last, {}}.position() : 0;
    call.service = s.request.service;
    call.from = std::max(s.request.from, reached);
    call.only_new = s.request.only_new;
    call.resumed = s.request.resumed && reached < s.request.from;
  }
  context_.calls.entry(s.at->node, holders_.route().group).streams.push_back(call);
}

void shard_streams::unsubscribe(stream& s) {
  if (!s.at)
    return;
  send(s, stream_call::step::stop);
  owners_.erase(s.at->id);
  s.left = s.at->node;
  s.at.reset();
}

void shard_streams::leave(stream& s, time_point now) {
  unsubscribe(s);
  s.retry_at = now + stream_retry_pause * ((1 << s.failures) - 1);
  s.failures = std::min(s.failures + 1, 5U);
  s.unserved_since = s.unserved_since.value_or(now);
  wake(s.retry_at);
}

void shard_streams::end(stream& s, errc code, payload why) {
  const auto id = s.request.id;
  unsubscribe(s);
  if (code != errc::ok) {
    context_.parts.push_back({id, {}, code, std::move(why)});
    context_.ended_streams.push_back(id);
  }
  streams_.erase(id);
}

void shard_streams::credit(const feed_credit& credit) {
  const auto found = streams_.find(credit.id);
  if (found == streams_.end())
    return;
  auto& s = found->second;
  if (credit.stop) {
    end(s, errc::ok, {});
    return;
  }
  s.add_credits(credit.bytes);
  send(s, stream_call::step::credit);
}

void shard_streams::on(node_id from, const stream_part& part, time_point now) {
  const auto owner = owners_.find(part.part.id);
  if (owner == owners_.end()) {
    if (part.part.code == errc::ok)
      context_.calls.entry(from, holders_.route().group)
          .streams.push_back({part.part.id, stream_call::step::stop});
    return;
  }
  auto& s = streams_.at(owner->second);
  if (!s.at || s.at->node != from)
    return;
  if (part.subscription == 0) {
    if (part.part.code != errc::ok)
      take(s, part.part, now);
    return;
  }
  auto& at = *s.at;
  if (at.name == 0)
    at.name = part.subscription;
  if (part.subscription != at.name || part.number < at.next)
    return;
  if (at.early.size() >= early_parts_max) {
    leave(s, now);
    return;
  }
  at.early.try_emplace(part.number, part.part);
  while (s.at && !s.at->early.empty() && s.at->early.begin()->first == s.at->next) {
    auto next = s.at->early.extract(s.at->next++);
    if (!take(s, std::move(next.mapped()), now))
      return;
  }
}

bool shard_streams::take(stream& s, feed_part part, time_point now) {
  if (part.code == errc::moved && has_reason(part.why, error_reason::shard_was_split)) {
    reroute(s, holders_.route().group);
    return false;
  }
  if (may_query_elsewhere(part.code)) {
    if (part.code != errc::moved)
      s.refusal = part.why;
    leave(s, now);
    return true;
  }
  if (part.code != errc::ok) {
    end(s, part.code, std::move(part.why));
    return false;
  }
  if (!s.at)
    return true;
  // A member that confirms and then fails at once does not count as a recovery.
  if (s.at->next > 1)
    s.failures = 0;
  s.at->advanced = now;
  s.unserved_since.reset();
  s.stall_reported = false;
  s.refusal = {};
  for (const auto& row : part.rows)
    s.at->received += signed_cost(row);
  const auto repeated =
      std::erase_if(part.rows, [&](const feed_row& row) { return s.last && row.key <= *s.last; });
  deliver(s, std::move(part));
  if (repeated > 0)
    send(s, stream_call::step::credit);
  return true;
}

void shard_streams::deliver(stream& s, feed_part part) {
  const auto first = part.window ? part.window->first : 0;
  if (s.told && part.rows.empty() && first <= s.first_told)
    return;
  // From now on the stream has a fixed start, wherever it continues.
  if (std::exchange(s.request.only_new, false)) {
    s.request.from = part.window ? part.window->next : 0;
    s.request.resumed = false;
  }
  for (const auto& row : part.rows)
    s.credits -= signed_cost(row);
  if (!part.rows.empty())
    s.last = part.rows.back().key;
  s.told = true;
  s.first_told = std::max(s.first_told, first);
  part.id = s.request.id;
  context_.parts.push_back(std::move(part));
}

void shard_streams::lost(node_id node, time_point now) {
  for (auto& [id, s] : streams_)
    if (s.at && s.at->node == node)
      leave(s, now);
}

void shard_streams::end_if(const std::function<routing_policy::verdict(const feed_subscribe&)>& judge) {
  for (auto one = streams_.begin(); one != streams_.end();) {
    auto& s = (one++)->second;
    if (const auto verdict = judge(s.request); verdict.code != errc::ok)
      end(s, verdict.code, verdict.error());
  }
}

void shard_streams::reroute(stream& s, group_id ended) {
  const auto id = s.request.id;
  unsubscribe(s);
  s.ended = ended;
  context_.rerouted_streams.push_back(std::move(static_cast<routed_stream&>(s)));
  streams_.erase(id);
}

void shard_streams::hand_over() {
  while (!streams_.empty())
    reroute(streams_.begin()->second, holders_.route().group);
}

void shard_streams::retire(const failure& why) {
  while (!streams_.empty())
    if (auto& s = streams_.begin()->second; s.told)
      end(s, why.code, payload{why.message});
    else
      reroute(s, {});
}

void shard_streams::check(stream& s, time_point now) {
  if (s.at) {
    const auto confirm_within = std::max(
        {stream_confirm_min, 4 * context_.nodes[s.at->node].timeout(), holders_.timeout_min(s.at->node)});
    const auto limit =
        s.at->next == 0 ? confirm_within * (1 + s.failures) : confirm_within + stream_silence_max;
    // After a failure it stays for a while, since the better member may be out of reach.
    const auto is_settled = s.failures == 0 && s.at->next > 0;
    if ((now - s.at->advanced >= limit && !context_.setup.account->arriving(s.at->node)) ||
        (is_settled && holders_.is_passed_over(s.at->node, now)))
      leave(s, now);
  }
  if (s.unserved_since) {
    const auto& timeout = context_.setup.stream_timeout;
    if (now - *s.unserved_since >= timeout.value_or(stream_stalled_after) && !s.stall_reported) {
      auto why = s.refusal.empty() ? why_refused(errc::no_quorum, s.request.shards) : s.refusal;
      if (timeout) {
        end(s, errc::no_quorum, std::move(why));
        return;
      }
      s.stall_reported = true;
      context_.stalls.emplace_back(why.view());
    }
  }
  if (!s.at && s.retry_at <= now) {
    subscribe(s, now);
    return;
  }
  if (s.at && now - s.at->renewed >= stream_renew_every) {
    s.at->renewed = now;
    send(s, stream_call::step::renew);
  }
  // All streams of the shard are visited together, so that their renewals share a message.
  wake(!s.at ? s.retry_at : now + (s.at->next == 0 ? stream_confirm_min : stream_renew_every));
}

void shard_streams::tick(time_point now) {
  if (due_ > now)
    return;
  due_ = distant_future;
  for (auto one = streams_.begin(); one != streams_.end();)
    check((one++)->second, now);
}

void shard_streams::verify() const {
  std::size_t subscribed = 0;
  for (const auto& [id, s] : streams_) {
    if (!s.at)
      continue;
    ++subscribed;
    const auto owner = owners_.find(s.at->id);
    ENSURE(owner != owners_.end() && owner->second == id, "router: a subscription has no owner");
    ENSURE(s.at->early.empty() || s.at->early.begin()->first > s.at->next,
           "router: a stream keeps a part that it could deliver");
  }
  ENSURE(subscribed == owners_.size(), "router: a subscription has outlived its stream");
}

}  // namespace quorate
