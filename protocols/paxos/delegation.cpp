// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/paxos/delegation.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::paxos {

namespace {

constexpr std::uint32_t losses_before_delegating = 2;
constexpr duration delegation_unused_max = std::chrono::seconds{5};
constexpr int avoided_for_timeouts = 4;

}  // namespace

bool delegation::is_avoided(node_id node, time_point now) const {
  return node == avoided_ && now < avoided_until_;
}

void delegation::begin(node_id winner, time_point now) {
  delegate_ = winner;
  began_ = used_ = delegate_won_ = now;
}

bool delegation::lost(node_id winner, time_point now) {
  if (delegate_ != node_id{} || ++losses_ < losses_before_delegating || is_avoided(winner, now))
    return false;
  begin(winner, now);
  return true;
}

void delegation::decided(node_id winner, duration timeout, time_point now) {
  if (winner == delegate_)
    delegate_won_ = now;
  else if (delegate_ != node_id{} && now - delegate_won_ > timeout && !is_avoided(winner, now))
    begin(winner, now);
}

void delegation::stop() {
  delegate_ = {};
  losses_ = 0;
}

void delegation::stop_if_unused(time_point now) {
  if (delegate_ != node_id{} && now - used_ > delegation_unused_max)
    stop();
}

void delegation::handed(std::vector<queued> commands, time_point now) {
  for (const auto& one : commands)
    bytes_ += one.what.size();
  used_ = now;
  open_.push_back({now, std::move(commands)});
}

std::vector<queued> delegation::confirm(node_id from, const std::set<command_id>& ids, time_point now) {
  if (from == avoided_)
    avoided_ = {};
  std::vector<queued> confirmed;
  for (auto& one : open_) {
    auto& commands = one.commands;
    const auto done = std::stable_partition(commands.begin(), commands.end(),
                                            [&](const queued& q) { return !ids.contains(q.what.id); });
    std::move(done, commands.end(), std::back_inserter(confirmed));
    commands.erase(done, commands.end());
  }
  std::erase_if(open_, [](const hand_off& one) { return one.commands.empty(); });
  for (const auto& one : confirmed)
    bytes_ -= one.what.size();
  if (!confirmed.empty())
    confirmed_ = now;
  return confirmed;
}

std::vector<queued> delegation::take_overdue(duration timeout, time_point now) {
  std::vector<queued> all;
  if (open_.empty())
    return all;
  // A delegate that confirms other commands is alive, and gets twice the time.
  const auto handed_at = open_.front().at;
  if (now < std::min(std::max(handed_at, confirmed_) + timeout, handed_at + 2 * timeout))
    return all;
  if (confirmed_ < began_ && began_ <= handed_at) {
    avoided_ = delegate_;
    avoided_until_ = now + avoided_for_timeouts * timeout;
  }
  for (auto& one : std::exchange(open_, {}))
    std::ranges::move(one.commands, std::back_inserter(all));
  bytes_ = 0;
  stop();
  return all;
}

}  // namespace quorate::paxos
