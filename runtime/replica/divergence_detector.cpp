// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/divergence_detector.hpp"

#include "actors/members.hpp"

#include <algorithm>

namespace quorate {

namespace {

// Until then, a late report may still form a majority.
constexpr duration dispute_logged_after = std::chrono::seconds{2};
constexpr int sums_per_report = 4;

}  // namespace

divergence_detector::divergence_detector(node_id self, const std::vector<node_id>& members,
                                         const role_limits& memory)
    : chains_(self, members, memory), sums_(self, members, memory) {}

void divergence_detector::set_members(const std::vector<node_id>& members) {
  chains_.count(members);
  sums_.count(members);
}

void divergence_detector::state_replaced(log_index next, std::uint64_t chain) {
  chains_.own_replaced();
  sums_.own_replaced();
  chains_.own(next, chain);
}

void divergence_detector::peer_repaired(node_id peer) {
  chains_.sound_again(peer);
  sums_.sound_again(peer);
}

void divergence_detector::report(log_index next, wire::Applied& msg) const {
  const auto checked = next.value - next.value % state_agreement::every;
  msg.set_checked(checked);
  for (std::size_t i = 0; i < state_agreement::told_at_once && i * state_agreement::every < checked; ++i) {
    const auto known = chains_.own_at(log_index{checked - i * state_agreement::every});
    if (!known)
      break;
    msg.add_hashes(*known);
  }
  for (const auto& [at, sum] : sums_.newest(sums_per_report)) {
    msg.add_summed(at.value);
    msg.add_sums(sum);
  }
}

void divergence_detector::heard(node_id from, const wire::Applied& msg) {
  chains_.heard(from, log_index{msg.next()}, msg.state_hash());
  auto at = msg.checked();
  for (std::size_t i = 0;
       i < state_agreement::told_at_once && i < static_cast<std::size_t>(msg.hashes_size()); ++i) {
    chains_.heard(from, log_index{at}, msg.hashes(static_cast<int>(i)));
    if (at < state_agreement::every)
      break;
    at -= state_agreement::every;
  }
  for (int i = 0; i < std::min({msg.summed_size(), msg.sums_size(), sums_per_report}); ++i)
    sums_.heard(from, log_index{msg.summed(i)}, msg.sums(i));
}

divergence_detector::verdict divergence_detector::judge(const std::vector<member>& members, effects& o) {
  auto by_chain = chains_.judge();
  auto by_sum = sums_.judge();
  by_chain.strayed.merge(by_sum.strayed);
  for (const auto& [node, at] : by_chain.strayed)
    o.note(severity::error, name_of(node, members) + "'s state diverged from the majority at index " +
                                std::to_string(at.value) + ": it must stop serving clients");
  return {by_chain.differs ? by_chain.differs : by_sum.differs,
          by_chain.nobody_can_know ? by_chain.nobody_can_know : by_sum.nobody_can_know,
          by_chain.differs || by_chain.nobody_can_know};
}

bool divergence_detector::track_dispute(std::optional<log_index> at, const std::vector<member>& members,
                                        effects& o) {
  if (!at) {
    disputed_since_.reset();
    dispute_logged_ = false;
    return false;
  }
  if (!disputed_since_)
    disputed_since_ = o.now();
  if (dispute_logged_ || o.now() - *disputed_since_ < dispute_logged_after)
    return dispute_logged_;
  dispute_logged_ = true;
  std::string names;
  for (const auto node : differing())
    names += (names.empty() ? "" : ", ") + name_of(node, members);
  o.note(severity::error,
         "the members' states differ at index " + std::to_string(at->value) +
             (names.empty() ? "" : " (this node differs from " + names + ")") +
             ", and no majority agrees: the correct state is unknown, so the group serves only local reads");
  return true;
}

std::set<node_id> divergence_detector::differing() const {
  auto all = chains_.differing();
  all.insert(sums_.differing().begin(), sums_.differing().end());
  return all;
}

}  // namespace quorate
