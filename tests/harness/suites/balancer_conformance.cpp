// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/suites/balancer_conformance.hpp"

#include "actors/limits.hpp"
#include "tests/harness/suites/plugin_rules.hpp"

namespace quorate::testing {

namespace {

/// The IDs have gaps, as after replacements, and the own node may be missing.
std::vector<balancers::candidate> draw_candidates(node_id self, prng& plan) {
  std::set<node_id> ids;
  if (plan.chance(70))
    ids.insert(self);
  for (const auto count = plan.between(1, limits::members_max); ids.size() < count;)
    ids.emplace(static_cast<std::uint32_t>(plan.between(1, plan.chance(90) ? 12 : 60'000)));
  std::vector<balancers::candidate> nodes;
  nodes.reserve(ids.size());
  for (const auto id : ids)
    nodes.push_back({id, id == self});
  return nodes;
}

/// Returns the sum of the outstanding commands.
std::uint64_t draw_candidate_load(std::vector<balancers::candidate>& nodes, prng& plan) {
  const auto idle = plan.chance(20);
  const auto all_fail = plan.chance(10);
  std::uint64_t sum = 0;
  for (auto& node : nodes) {
    node.latency = std::chrono::microseconds{idle || plan.chance(20) ? 0 : plan.below(1U << plan.below(24))};
    node.failures = all_fail ? 1 : idle ? 0 : static_cast<double>(plan.below(5)) / 4;
    node.outstanding = idle ? 0 : plan.below(1U << plan.below(17));
    sum += node.outstanding;
  }
  return sum;
}

std::string draw_routing_key(prng& plan) {
  std::string key(plan.chance(2) ? limits::key_bytes_max : plan.below(4), '\0');
  for (auto& byte : key)
    byte = static_cast<char>(plan.next());
  return key;
}

struct policy_run {
  std::vector<std::size_t> picks;
  std::string wrong_pick;
  bool changed_locality = false;
};

policy_run run_policy(const balancer_policy& row, const balancers::policy_options& given,
                      std::uint64_t seed) {
  const auto policy = row.make == nullptr ? nullptr : row.make(given);
  if (!policy)
    return {{}, "the factory makes no policy"};
  policy_run result;
  prng plan{seed};
  prng random{~seed};
  const node_id self{static_cast<std::uint32_t>(plan.between(1, 12))};
  const auto local = policy->always_local();
  for (int round = 0; round < 20; ++round) {
    auto nodes = local ? std::vector<balancers::candidate>{{self, true}} : draw_candidates(self, plan);
    policy->nodes_changed(nodes);
    for (auto left = plan.below(60); left > 0; --left) {
      const auto outstanding = draw_candidate_load(nodes, plan);
      const auto at = policy->pick(draw_routing_key(plan), {nodes, outstanding}, random);
      result.picks.push_back(at);
      result.changed_locality = result.changed_locality || policy->always_local() != local;
      if (at >= nodes.size()) {
        result.wrong_pick = "pick returned " + std::to_string(at) + ", but the last position is " +
                            std::to_string(nodes.size() - 1);
        return result;
      }
    }
  }
  return result;
}

}  // namespace

std::vector<std::string> conformance(const balancer_policy& policy, const balancer_conformance_options& how) {
  const auto play = [&](std::uint64_t seed) { return run_policy(policy, how.options, seed); };
  const auto determinism = [&](std::uint64_t seed) {
    const auto first = play(seed);
    return first.picks == play(seed).picks ? "" : "two policies picked differently from the same input";
  };
  return broken_rules({{"options", [&](std::uint64_t) { return options_violation(policy, how.options); }},
                       {"pick", [&](std::uint64_t seed) { return play(seed).wrong_pick; }},
                       {"locality",
                        [&](std::uint64_t seed) {
                          return play(seed).changed_locality ? "always_local changed its result" : "";
                        }},
                       {"determinism", determinism}},
                      "docs/balancing.md#the-contract", how.first, how.seeds);
}

}  // namespace quorate::testing
