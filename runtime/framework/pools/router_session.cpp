// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/router_session.hpp"

#include "actors/ensure.hpp"
#include "runtime/messages/pool_messages.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

std::size_t bytes_of_result(const channel_result& result) {
  return channel_entry_bytes + result.body.size();
}

}  // namespace

void router_session::receive(const channel_calls& msg, time_point now,
                             const std::function<std::uint64_t(const channel_call&)>& accept,
                             const std::function<void(std::uint64_t)>& cancel) {
  heard_at_ = now;
  wants_status_ = wants_status_ || msg.poll != 0 || msg.service_boot != setup_->boot;
  // An earlier boot of this node may have run these calls.
  if (msg.service_boot != setup_->boot)
    return;
  const auto take_next = [&](const channel_call& call) {
    auto& accepted = calls_.emplace_hint(calls_.end(), next_++, accepted_call{})->second;
    received_bytes_ += channel_entry_bytes + call.user.size() + call.body.size();
    accepted.id = accept(call);
  };
  for (const auto number : msg.settled)
    if (const auto call = calls_.find(number); call != calls_.end())
      forget(call);
  for (const auto& call : msg.list) {
    const auto is_cancelled = has_verb(call.body, pool_verb::cancel);
    if (call.number == next_)
      take_next(call);
    else if (call.number > next_ && is_cancelled)
      early_.insert_or_assign(call.number, call);
    else if (call.number > next_)
      early_.try_emplace(call.number, call);
    else if (const auto known = calls_.find(call.number);
             is_cancelled && known != calls_.end() && !known->second.result)
      cancel(known->second.id);
  }
  for (;;) {
    early_.erase(early_.begin(), early_.lower_bound(next_));
    if (next_ < msg.next && !std::ranges::binary_search(msg.open, next_)) {
      const auto open = std::ranges::upper_bound(msg.open, next_);
      next_ = open == msg.open.end() ? msg.next : *open;
    } else if (!early_.empty() && early_.begin()->first == next_) {
      take_next(early_.begin()->second);
    } else {
      break;
    }
  }
  if (msg.poll != 0)
    take_poll(msg);
}

void router_session::take_poll(const channel_calls& msg) {
  last_poll_ = std::max(last_poll_, msg.poll);
  has_left_ = msg.has_left;
  // A result that was sent since the last poll may have crossed this one.
  const auto lost_below = horizon_.advance(*setup_->account, router_, polls_++);
  for (auto call = calls_.begin(); call != calls_.end() && call->first < msg.next;) {
    auto& [number, accepted] = *call;
    if (!std::ranges::binary_search(msg.open, number)) {
      call = forget(call);
      continue;
    }
    if (accepted.result && accepted.sent_after && *accepted.sent_after < lost_below) {
      accepted.sent_after.reset();
      sent_bytes_ -= bytes_of_result(*accepted.result);
      unsent_.push_back(number);
    }
    ++call;
  }
  for (const auto number : msg.open)
    if (number < next_ && calls_.try_emplace(number).second)
      finish({number, call_fate::finished, errc::unknown_outcome,
              payload{"the result was lost while the nodes could not reach each other"}});
}

router_session::call_table::iterator router_session::forget(call_table::iterator call) {
  if (const auto& [result, sent_after, id] = call->second; result) {
    held_bytes_ -= bytes_of_result(*result);
    sent_bytes_ -= sent_after ? bytes_of_result(*result) : 0;
  }
  return calls_.erase(call);
}

void router_session::forget_calls() {
  calls_.clear();
  early_.clear();
  unsent_.clear();
  held_bytes_ = sent_bytes_ = 0;
}

void router_session::finish(channel_result result) {
  const auto call = calls_.find(result.number);
  if (call == calls_.end() || call->second.result)
    return;
  held_bytes_ += bytes_of_result(result);
  unsent_.push_back(result.number);
  call->second.result = std::move(result);
}

std::optional<channel_results> router_session::take(std::string status) {
  channel_results msg{boot_, setup_->boot, next_, std::exchange(last_poll_, 0), {}, std::move(status)};
  for (; !unsent_.empty(); unsent_.pop_front()) {
    const auto call = calls_.find(unsent_.front());
    if (call == calls_.end())
      continue;
    auto& [result, sent_after, id] = call->second;
    if (!result || sent_after)
      continue;
    if (sent_bytes_ > 0 && sent_bytes_ + bytes_of_result(*result) > setup_->window_bytes())
      break;
    sent_bytes_ += bytes_of_result(*result);
    sent_after = polls_;
    msg.list.push_back(*result);
  }
  wants_status_ = false;
  if (msg.list.empty() && msg.status.empty() && received_bytes_ < channel_acknowledged_bytes)
    return std::nullopt;
  received_bytes_ = 0;
  return msg;
}

void router_session::verify() const {
  std::size_t held = 0;
  std::size_t sent = 0;
  for (const auto& [number, call] : calls_) {
    ENSURE(number < next_, "a call was accepted out of order");
    held += call.result ? bytes_of_result(*call.result) : 0;
    sent += call.result && call.sent_after ? bytes_of_result(*call.result) : 0;
  }
  ENSURE(held == held_bytes_ && sent == sent_bytes_, "the results for " + text(router_) + " are miscounted");
}

}  // namespace quorate
