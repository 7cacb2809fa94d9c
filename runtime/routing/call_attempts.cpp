// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/call_attempts.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr int attempt_doublings_max = 5;
constexpr int stall_factor = 4;
constexpr duration stall_extra_max = std::chrono::seconds{2};
constexpr duration refusal_pause = std::chrono::milliseconds{5};
/// Where the link's progress is unknown, a call gets the time that it takes at 10 MB/s.
constexpr duration transfer_per_byte = std::chrono::nanoseconds{100};

}  // namespace

duration call_attempts::timeout(const node_observations& node) const {
  return node.timeout() * (1 << timeouts_);
}

time_point call_attempts::send(routing_context& context, node_id node, time_point now) {
  if (first_ == node_id{}) {
    first_ = node;
    first_sent_ = now;
  }
  last_ = node;
  last_sent_ = now;
  transfer_.reset();
  pending_ = true;
  return now + timeout(context.nodes[node]);
}

time_point call_attempts::check(routing_context& context, shard_holders& holders, std::size_t bytes,
                                time_point now) {
  if (!pending_)
    return distant_future;
  auto& node = context.nodes[last_];
  const auto is_own = last_ == context.setup.self;
  const auto is_long = !is_own && bytes > link_account::short_bytes_max;
  const auto wait = std::max(timeout(node), holders.timeout_min(last_)) +
                    (is_long ? transfer_per_byte * static_cast<duration::rep>(bytes) : duration{0});
  const auto silent_at = is_own ? distant_future : std::max(last_sent_, node.heard) + wait;
  const auto stalled_at = last_sent_ + std::min(stall_factor * wait, wait + stall_extra_max);
  if (const auto due = std::min(silent_at, stalled_at); now < due)
    return due;

  const auto& account = *context.setup.account;
  if (is_long && !transfer_)
    transfer_ = account.handed(last_);
  if (transfer_ && !account.taken(last_, *transfer_)) {
    last_sent_ = now;
    return now + wait;
  }
  // The long message that is arriving may hold the response. It may also be another, so this counts only for
  // a while.
  if (!is_own && account.arriving(last_) && now < stalled_at + stall_factor * stall_extra_max)
    return now + wait;

  if (now >= silent_at)
    node.silent = true;
  else
    holders.avoid(last_, now);
  if (timeouts_ < attempt_doublings_max)
    ++timeouts_;
  pending_ = false;
  return distant_future;
}

void call_attempts::refused(time_point now) {
  pending_ = false;
  not_before_ = refusals_ == 0 ? now : now + refusal_pause * (1 << (refusals_ - 1));
  if (refusals_ <= attempt_doublings_max)
    ++refusals_;
}

void call_attempts::answered(routing_context& context, node_id by, time_point now) const {
  // A node that answers after the call has moved on is measured too, or a slow link would never be learned.
  if (by == first_ || by == last_)
    context.nodes[by].add_response_time(now - (by == first_ ? first_sent_ : last_sent_), now);
}

}  // namespace quorate
