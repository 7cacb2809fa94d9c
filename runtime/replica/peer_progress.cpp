// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/peer_progress.hpp"

#include "protocols/quorum.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration stuck_after = std::chrono::seconds{1};
constexpr duration up_if_heard_within = std::chrono::seconds{3};
// On a slow link the next batch alone takes seconds, and sync would send it once more.
constexpr duration batches_arrive_for = std::chrono::seconds{10};

}  // namespace

peer_progress::peer_progress(node_id self, const std::vector<node_id>& members) : self_(self) {
  for (const auto m : members) {
    applied_[m] = log_index{0};
    durable_[m] = log_index{0};
  }
}

void peer_progress::count(const std::vector<node_id>& members) {
  auto all = std::move(others_durable_);
  all.merge(durable_);
  durable_.clear();
  for (const auto m : members) {
    applied_.try_emplace(m);
    durable_[m] = all[m];
    all.erase(m);
  }
  others_durable_ = std::move(all);
}

log_index peer_progress::applied(node_id node) const {
  const auto found = applied_.find(node);
  return found == applied_.end() ? log_index{0} : found->second;
}

log_index peer_progress::durable_of(node_id node) const {
  for (const auto* all : {&durable_, &others_durable_})
    if (const auto found = all->find(node); found != all->end())
      return found->second;
  return log_index{0};
}

std::optional<time_point> peer_progress::heard_at(node_id node) const {
  const auto found = heard_at_.find(node);
  return found == heard_at_.end() ? std::nullopt : std::optional{found->second};
}

void peer_progress::heard(node_id from, log_index next, log_index durable, bool quarantined) {
  applied_[from] = next;
  auto& known = durable_.contains(from) ? durable_[from] : others_durable_[from];
  known = quarantined ? durable : std::max(known, durable);
  if (from == self_)
    return;
  if (quarantined)
    quarantined_.insert(from);
  else
    quarantined_.erase(from);
}

std::vector<node_id> peer_progress::ahead_of(log_index next) const {
  std::vector<node_id> ahead;
  for (const auto& [member, applied] : applied_)
    if (member != self_ && applied > next && !quarantined_.contains(member))
      ahead.push_back(member);
  std::stable_sort(ahead.begin(), ahead.end(),
                   [&](node_id a, node_id b) { return applied_.at(a) > applied_.at(b); });
  return ahead;
}

std::vector<node_id> peer_progress::alive(time_point now) const {
  // An idle replica reports once a second.
  constexpr duration reports_within = std::chrono::milliseconds{1'500};
  std::vector<node_id> found;
  for (const auto& [node, at] : heard_at_)
    if (node != self_ && now - at < reports_within && !quarantined_.contains(node))
      found.push_back(node);
  return found;
}

bool peer_progress::lags(node_id node, log_index at, log_index own, time_point now) {
  const auto known = lagging_.find(node);
  if (at >= own || known == lagging_.end() || known->second.first != at) {
    lagging_[node] = {at, now};
    return false;
  }
  if (now - known->second.second < stuck_after)
    return false;
  known->second.second = now;
  return true;
}

std::map<node_id, std::uint32_t> peer_progress::burdens(const std::vector<node_id>& nodes,
                                                        time_point now) const {
  constexpr std::uint32_t needed_by_all = 16;
  std::size_t there = 0;
  for (const auto& [member, durable] : durable_) {
    const auto heard = heard_at(member);
    there += member == self_ || (heard && now - *heard < up_if_heard_within) ? 1 : 0;
  }
  // Where one member less would be no majority, each of them is needed by all clients.
  const auto scarce = there <= majority{durable_.size()}.size();
  std::map<node_id, std::uint32_t> out;
  for (const auto n : nodes) {
    const auto work = busy_.find(n);
    out[n] = (work == busy_.end() ? 0 : work->second) + (scarce && durable_.contains(n) ? needed_by_all : 0);
  }
  return out;
}

void peer_progress::set_lagging(node_id node, bool lagging) {
  if (lagging)
    behind_.insert(node);
  else
    behind_.erase(node);
}

std::optional<node_id> peer_progress::vote_at_risk(const std::vector<node_id>& next_members,
                                                   time_point now) const {
  const auto is_up = [&](node_id node) {
    const auto heard = heard_at(node);
    return node == self_ || (heard && now - *heard < up_if_heard_within);
  };
  const auto late =
      std::ranges::find_if(next_members, [&](node_id node) { return is_up(node) && is_lagging(node); });
  if (late == next_members.end())
    return std::nullopt;
  const auto spare_votes = [](const auto& members, const auto& votes) {
    return std::ranges::count_if(members, votes) -
           static_cast<std::ptrdiff_t>(majority{members.size()}.size());
  };
  const auto before = spare_votes(durable_, [&](const auto& member) { return is_up(member.first); });
  const auto after =
      spare_votes(next_members, [&](node_id node) { return is_up(node) && !is_lagging(node); });
  return after < before ? std::optional{*late} : std::nullopt;
}

void peer_progress::begin(log_index next, time_point now) {
  progress_ = next;
  progress_at_ = now;
}

bool peer_progress::stuck(log_index next, bool batches_arrive, time_point now) {
  if (next != progress_)
    begin(next, now);
  const auto behind = std::any_of(applied_.begin(), applied_.end(), [&](const auto& x) {
    return x.second > next && !quarantined_.contains(x.first);
  });
  if (!behind) {
    progress_at_ = now;
    return false;
  }
  if (batches_arrive)
    arrived_at_ = std::min(now, progress_at_ + batches_arrive_for);
  if (now - std::max(progress_at_, arrived_at_) < stuck_after)
    return false;
  progress_at_ = now;
  return true;
}

}  // namespace quorate
