// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/result_leader.hpp"

#include "protocols/quorum.hpp"
#include "runtime/replica/program_state.hpp"

#include <algorithm>

namespace quorate {

void result_leader::asked(node_id peer, time_point now) {
  auto& since = peers_[peer].unanswered_since;
  since = since.value_or(now);
}

void result_leader::heard(node_id from, const wire::ResultExchange& msg, log_index next, time_point now) {
  auto& peer = peers_[from];
  peer.next = log_index{msg.next()};
  peer.program = msg.program();
  peer.is_sound = msg.is_sound();
  peer.is_silent = false;
  peer.is_absent = !msg.can_lead() || (peer.is_absent && peer.next < next);
  peer.unanswered_since.reset();
  peer.heard_at = now;
}

void result_leader::update(log_index next, duration waited, duration patience, time_point now) {
  for (auto& [node, peer] : peers_) {
    peer.is_silent = peer.unanswered_since && now - *peer.unanswered_since >= patience;
    peer.is_absent = peer.is_absent || peer.is_silent || (peer.next < next && waited >= patience);
  }
}

bool result_leader::is_present(node_id member) const {
  const auto found = peers_.find(member);
  return found == peers_.end() || !found->second.is_absent;
}

bool result_leader::is_silent(node_id peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.is_silent;
}

std::uint64_t result_leader::program_of(node_id member, const wire::ProgramState& programs) const {
  if (member == self_)
    return program_;
  if (const auto found = peers_.find(member); found != peers_.end() && found->second.program != 0)
    return found->second.program;
  const auto* announced = announcement_of(programs, member);
  return announced != nullptr ? announced->program() : programs.program();
}

bool result_leader::is_own_turn(const result_position& at, const wire::ProgramState& programs,
                                node_id leader) const {
  auto candidates = at.members;
  std::erase_if(candidates, [this](node_id member) { return !is_present(member); });
  const auto avoid = [&candidates](const auto& is_unfit) {
    if (!std::ranges::all_of(candidates, is_unfit))
      std::erase_if(candidates, is_unfit);
  };
  avoid([&](node_id member) { return program_of(member, programs) != programs.program(); });
  avoid([&](node_id member) { return has_crashed_alone(programs, member); });
  if (std::ranges::count(candidates, leader) > 0)
    return leader == self_;
  return !candidates.empty() && candidates.front() == self_;
}

bool result_leader::has_heard_majority(const result_position& at, time_point since) const {
  const auto heard = std::ranges::count_if(at.members, [&](node_id member) {
    const auto found = peers_.find(member);
    return member == self_ || (found != peers_.end() && found->second.heard_at >= since);
  });
  return majority{at.members.size()}.reached(static_cast<std::size_t>(heard));
}

std::vector<node_id> result_leader::ahead_of(log_index next) const {
  std::vector<node_id> ahead;
  for (const auto& [node, peer] : peers_)
    if (peer.next > next && peer.is_sound && !peer.is_silent)
      ahead.push_back(node);
  return ahead;
}

}  // namespace quorate
