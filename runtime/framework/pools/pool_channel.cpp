// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_channel.hpp"

#include "actors/ensure.hpp"
#include "runtime/messages/pool_messages.hpp"

#include <utility>

namespace quorate {

void pool_channel::send(sent_call sent) {
  ENSURE(boot_ != boot_id{}, "a call is sent to a node whose boot is unknown");
  unreceived_bytes_ += sent.call.bytes();
  auto& open = open_.emplace_hint(open_.end(), next_, std::move(sent))->second;
  transmit(next_++, open, open.sent_at);
}

void pool_channel::transmit(std::uint64_t number, sent_call& sent, time_point now) {
  // A poll of this turn leaves in the same message.
  sent.polls_before = polls_;
  if (sent.call.is_cancelled)
    return pending_.list.push_back({number,
                                    sent.lease,
                                    sent.round,
                                    0,
                                    {},
                                    payload{std::string(1, static_cast<char>(pool_verb::cancel))}});
  pending_.list.push_back({number, sent.lease, sent.round, onward_timeout_ms(sent.call.deadline - now),
                           sent.call.user, sent.call.body});
}

void pool_channel::poll(time_point now) {
  polled_at_ = now;
  pending_.poll = ++polls_;
}

std::optional<channel_calls> pool_channel::take(time_point now) {
  const auto has_left = status_.draining() && open_.empty();
  if (has_left && !has_left_)
    poll(now);
  has_left_ = has_left;
  if (pending_.list.empty() && pending_.poll == 0 && settled_bytes_ < channel_acknowledged_bytes)
    return std::nullopt;
  pending_.router_boot = setup_.boot;
  pending_.service_boot = boot_;
  if (pending_.poll != 0) {
    pending_.next = next_;
    pending_.has_left = has_left;
    pending_.settled.clear();
    for (const auto& [number, sent] : open_)
      pending_.open.push_back(number);
  }
  settled_bytes_ = 0;
  return std::exchange(pending_, {});
}

std::vector<sent_call> pool_channel::restart(boot_id boot) {
  ENSURE(boot > boot_, "a channel goes back to an earlier boot");
  auto lost = abandon_if([](const sent_call&) { return true; });
  boot_ = boot;
  status_.Clear();
  next_ = received_ = 0;
  pending_ = {};
  settled_bytes_ = 0;
  return lost;
}

bool pool_channel::hear(const channel_results& msg, time_point now) {
  heard_at_ = now;
  for (auto call = open_.lower_bound(received_); call != open_.end() && call->first < msg.next; ++call)
    unreceived_bytes_ -= call->second.call.bytes();
  received_ = std::max(received_, msg.next);
  if (msg.poll != 0) {
    const auto lost_below = horizon_.advance(*setup_.account, node_, msg.poll);
    for (auto& [number, sent] : open_)
      if ((number >= received_ || sent.call.is_cancelled) && sent.polls_before < lost_below)
        transmit(number, sent, now);
  }
  if (msg.status.empty())
    return false;
  pool_wire::Status status;
  if (!status.ParseFromString(msg.status) || status.number() <= status_.number())
    return false;
  status_ = std::move(status);
  return true;
}

sent_call pool_channel::close(call_table::iterator entry) {
  if (entry->first >= received_)
    unreceived_bytes_ -= entry->second.call.bytes();
  return std::move(open_.extract(entry).mapped());
}

std::optional<sent_call> pool_channel::settle(const channel_result& result) {
  pending_.settled.push_back(result.number);
  settled_bytes_ += channel_entry_bytes + result.body.size();
  const auto found = open_.find(result.number);
  return found == open_.end() ? std::nullopt : std::optional{close(found)};
}

void pool_channel::cancel_if(const std::function<bool(const routed_call&)>& selected, time_point now) {
  for (auto& [number, sent] : open_)
    if (selected(sent.call) && !std::exchange(sent.call.is_cancelled, true))
      transmit(number, sent, now);
}

std::vector<sent_call> pool_channel::abandon_if(const std::function<bool(const sent_call&)>& selected) {
  std::vector<sent_call> abandoned;
  for (auto call = open_.begin(); call != open_.end();)
    if (const auto current = call++; selected(current->second))
      abandoned.push_back(close(current));
  return abandoned;
}

const pool_wire::Pool* pool_channel::status_of(std::string_view pool) const {
  for (const auto& reported : status_.pools())
    if (reported.name() == pool)
      return &reported;
  return nullptr;
}

void pool_channel::verify() const {
  std::size_t bytes = 0;
  for (const auto& [number, sent] : open_) {
    ENSURE(number < next_, "an open call has a number that was not given yet");
    bytes += number >= received_ ? sent.call.bytes() : 0;
  }
  ENSURE(bytes == unreceived_bytes_, "a channel miscounts the bytes on their way to " + text(node_));
}

}  // namespace quorate
