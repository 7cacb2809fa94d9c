// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/served_streams.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Callers renew a subscription about twice a second.
constexpr duration subscription_lifetime = std::chrono::seconds{10};
constexpr std::uint64_t served_credits_max = std::uint64_t{1} << 62;

}  // namespace

void served_streams::on(const shard_caller& from, group_id group, const stream_call& call, errc verdict,
                        time_point now) {
  const auto known = by_caller_.find({from, call.id});
  if (known == by_caller_.end()) {
    if (call.what == stream_call::step::stop)
      return;
    const auto code = call.what != stream_call::step::begin ? errc::moved
                      : streams_.size() >= streams_max      ? errc::overloaded
                                                            : verdict;
    // A credit may have overtaken its `begin`.
    if (code == errc::ok)
      begin(from, group, call, now);
    else if (call.what != stream_call::step::credit)
      replies_.entry(from, group).parts.push_back({0, 0, {call.id, {}, code, {}}});
    return;
  }
  const auto one = streams_.find(known->second);
  auto& s = one->second;
  if (call.what == stream_call::step::stop) {
    end(one, errc::ok);
    return;
  }
  s.renewed = now;
  if (const auto total = std::min(call.credits, served_credits_max); total > s.credits)
    to_feeds_.emplace_back(s.group, feed_credit{one->first, total - std::exchange(s.credits, total)});
  // The first part must be the feed's: it fixes where the stream begins.
  if (call.what == stream_call::step::renew && s.parts > 0)
    send(*one, {});
}

void served_streams::begin(const shard_caller& from, group_id group, const stream_call& call,
                           time_point now) {
  // No other boot uses this ID, so a caller can tell two subscriptions apart that one repeated call has
  // started.
  const token id{boot_.value << 40 | ++count_};
  const auto credits = std::min(call.credits, served_credits_max);
  streams_.emplace(id, stream{from, call.id, group, credits, 0, now});
  by_caller_.emplace(std::pair{from, call.id}, id);
  feed_subscribe request{id, call.from, credits, call.service, call.only_new};
  request.resumed = call.resumed;
  request.connection = from.external ? std::max<std::uint64_t>(from.number, 1) : 0;
  to_feeds_.emplace_back(group, std::move(request));
}

void served_streams::send(table::value_type& to, feed_part part) {
  auto& s = to.second;
  std::size_t bytes = 0;
  for (const auto& row : part.rows)
    bytes += credit_cost(row);
  part.id = s.id;
  replies_.entry(s.caller, s.group, bytes).parts.push_back({to.first.value, s.parts++, std::move(part)});
}

void served_streams::on(const feed_part& part) {
  const auto one = streams_.find(part.id);
  if (one == streams_.end())
    return;
  send(*one, part);
  if (part.code != errc::ok)
    end(one, errc::ok);
}

served_streams::table::iterator served_streams::end(table::iterator one, errc code) {
  if (code != errc::ok)
    send(*one, {{}, {}, code, {}});
  to_feeds_.emplace_back(one->second.group, feed_credit{one->first, 0, true});
  by_caller_.erase({one->second.caller, one->second.id});
  return streams_.erase(one);
}

void served_streams::end_group(group_id group) {
  for (auto one = streams_.begin(); one != streams_.end();)
    one = one->second.group == group ? end(one, errc::moved) : std::next(one);
}

void served_streams::expire(time_point now) {
  for (auto one = streams_.begin(); one != streams_.end();)
    one = now - one->second.renewed >= subscription_lifetime ? end(one, errc::moved) : std::next(one);
}

void served_streams::verify() const {
  ENSURE(by_caller_.size() == streams_.size(), "shard service: a caller's subscription has no stream");
  for (const auto& [id, s] : streams_) {
    const auto found = by_caller_.find({s.caller, s.id});
    ENSURE(found != by_caller_.end() && found->second == id, "shard service: a stream has no caller");
  }
}

}  // namespace quorate
