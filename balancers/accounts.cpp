// SPDX-License-Identifier: BSD-3-Clause
#include "balancers/accounts.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace quorate::balancers {

namespace {

constexpr double weight_of_newest = 0.2;  // in an average of the recent ones

/// How much of what was known is left after `count` new observations.
double left_after(std::uint64_t count) {
  return std::pow(1 - weight_of_newest, static_cast<double>(std::min<std::uint64_t>(count, 100)));
}

}  // namespace

accounts::accounts(const std::vector<node_id>& members, node_id self, std::uint64_t outstanding_max)
    : self_(self), outstanding_max_(outstanding_max) {
  count(members);
}

void accounts::count(const std::vector<node_id>& members) {
  auto all = members;
  all.push_back(self_);
  for (const auto n : all) {
    const auto [place, fresh] = all_.try_emplace(n);
    auto& a = place->second;
    if (!fresh)
      continue;
    a.known.node = n;
    a.known.self = a.reachable = n == self_;
  }
  // Feedback of what such a node was handed may still come: its account stays until that is settled.
  for (auto& [node, a] : all_) {
    a.votes = std::find(members.begin(), members.end(), node) != members.end();
    a.member = node == self_ || a.votes;
  }
  std::erase_if(all_,
                [](const auto& one) { return !one.second.member && one.second.known.outstanding == 0; });
}

std::vector<node_id> accounts::see(const nodes_seen& msg) {
  std::vector<node_id> lost;
  for (auto& [node, a] : all_) {
    const auto found = msg.of.find(node);
    if (found == msg.of.end()) {
      // No member any more: what it has not answered by now goes to another.
      if (!a.member && std::exchange(a.reachable, false))
        lost.push_back(node);
      continue;
    }
    const auto reachable = found->second.reachable || a.known.self;
    if (a.reachable && !reachable)
      lost.push_back(node);
    if (!a.reachable && reachable) {
      // What was known is old; it may be another process on another machine.
      a.known.latency = {};
      a.known.failures = 0;
    }
    a.reachable = reachable;
    a.fill_percent = found->second.fill_percent;
  }
  return lost;
}

void accounts::learn(const feedback& msg) {
  for (const auto& [node, e] : msg.of) {
    const auto found = all_.find(node);
    if (found == all_.end())
      continue;
    auto& a = found->second;
    a.taken += e.taken;
    a.failed += e.failed;
    a.known.outstanding += e.taken;
    const auto completed = e.answered + e.failed + e.released;
    ENSURE(completed <= a.known.outstanding,
           "more commands come back from " + text(node) + " than it was handed");
    a.known.outstanding -= completed;
    const auto seen = e.answered + e.failed;
    if (seen == 0)
      continue;
    const auto newest = static_cast<double>(e.waited.count()) / static_cast<double>(seen);
    const auto before = static_cast<double>(a.known.latency.count());
    const auto left = a.known.latency.count() > 0 ? left_after(seen) : 0;
    a.known.latency =
        std::max(duration{static_cast<std::int64_t>(newest + (before - newest) * left)}, duration{1});
    const auto share = static_cast<double>(e.failed) / static_cast<double>(seen);
    a.known.failures = share + (a.known.failures - share) * left_after(seen);
  }
}

void accounts::hand_over(node_id node) {
  auto& a = all_.at(node);
  ++a.known.outstanding;
  ++a.taken;
}

void accounts::begin() {
  for (auto& [node, a] : all_)
    a.taken = 0;
}

bool accounts::is_passed_over(const account& a) const {
  return a.fill_percent == slow_member_fill && std::ranges::any_of(all_, [](const auto& other) {
           return other.second.votes && other.second.reachable && other.second.fill_percent < 100;
         });
}

bool accounts::full(const account& a) const {
  return (a.fill_percent >= 100 && a.fill_percent != slow_member_fill) || is_passed_over(a) ||
         a.known.outstanding >= outstanding_max_;
}

bool accounts::full(node_id node) const {
  return full(all_.at(node));
}

std::vector<candidate> accounts::pickable(const std::vector<node_id>& avoid) const {
  std::vector<candidate> out;
  for (const auto& [node, a] : all_) {
    if (a.votes && a.reachable && !full(a) && std::find(avoid.begin(), avoid.end(), node) == avoid.end())
      out.push_back(a.known);
  }
  return out;
}

void accounts::verify(node_id self) const {
  for (const auto& [node, a] : all_) {
    ENSURE(a.known.node == node && a.known.self == (node == self),
           "the account of " + text(node) + " is another node's");
    ENSURE(a.reachable || node != self, "this node passes for one that cannot be reached");
    ENSURE(a.known.failures >= 0 && a.known.failures <= 1 && a.known.latency >= duration{0},
           "the account of " + text(node) + " has a share of failures, or a latency, that cannot be");
  }
}

std::map<node_id, balancer_stats::account> accounts::figures() const {
  std::map<node_id, balancer_stats::account> out;
  for (const auto& [node, a] : all_)
    out[node] = {a.reachable && !full(a), a.taken,         a.known.outstanding, a.failed,
                 a.known.latency,         a.known.failures};
  return out;
}

}  // namespace quorate::balancers
