// SPDX-License-Identifier: BSD-3-Clause
// What every policy of the registry has to do, whatever else it promises.
#include "tests/balancers/node_set.hpp"
#include "tests/harness/suites/balancer_conformance.hpp"
#include "tests/tier.hpp"

#include <map>
#include <set>

namespace quorate::testing::conformance_test {

namespace {

/// Picks under a seed while nodes come and go and commands are settled.
std::vector<node_id> picks_of(const std::string& name, std::uint64_t seed) {
  prng plan{seed};
  prng random{seed * 3 + 1};
  const auto p = policy_of(name);
  node_set all{static_cast<std::uint32_t>(plan.between(1, 9))};
  std::vector<node_id> picked;
  for (int round = 0; round < 20; ++round) {
    // Some are dead, suspected or full.
    auto up = all;
    for (const auto& c : all.nodes)
      if (up.nodes.size() > 1 && plan.chance(30))
        up.remove(c.node);
    for (auto& c : up.nodes) {
      c.latency = std::chrono::microseconds{plan.below(20'000)};
      c.failures = plan.chance(20) ? 1.0 : 0.0;
      c.outstanding = plan.below(50);
    }
    p->nodes_changed(up.nodes);
    std::set<node_id> there;
    for (const auto& c : up.nodes)
      there.insert(c.node);
    for (int i = 0; i < 50; ++i) {
      picked.push_back(up.pick(*p, key_of(plan.below(100)), random, true));
      REQUIRE(there.contains(picked.back()));
    }
  }
  return picked;
}

enum class mistake {
  returns_id,
  stale_turn,
  expects_self,
  expects_key,
  skips_failing,
  exits,
  flips,
  shares_state
};

template <mistake Made>
class mutant final : public balancers::policy {
public:
  static std::unique_ptr<policy> make(const balancers::policy_options&) { return std::make_unique<mutant>(); }

  [[nodiscard]] bool always_local() const override { return Made == mistake::flips && turn_ > 0; }
  std::size_t pick(std::string_view key, const balancers::choice& from, prng&) override {
    static std::size_t shared_turn = 0;
    const auto first = [&](auto fits) {
      return static_cast<std::size_t>(std::ranges::find_if(from.nodes, fits) - from.nodes.begin());
    };
    const auto turn = std::exchange(turn_, (turn_ + 1) % from.nodes.size());
    switch (Made) {
    case mistake::returns_id:
      return from.nodes[0].node.value - 1;
    case mistake::stale_turn:
      return turn;
    case mistake::expects_self:
      return first([](const auto& node) { return node.self; });
    case mistake::expects_key:
      return static_cast<unsigned char>(key.at(0)) % from.nodes.size();
    case mistake::skips_failing:
      return first([](const auto& node) { return node.failures < 1; });
    case mistake::exits:
      std::_Exit(1);
    case mistake::shares_state:
      return ++shared_turn % from.nodes.size();
    default:
      return 0;
    }
  }

private:
  std::size_t turn_ = 0;
};

}  // namespace

TEST_CASE("the built-in policies conform") {
  for (const auto& policy : all_balancers())
    for (const auto& line : conformance(policy, {.seeds = seeds_for_tier(100, 5)}))
      FAIL_CHECK(std::string{policy.name} << ": " << line);
}

TEST_CASE("a policy that does not conform is reported with the rule, its page and the seed") {
  // Each is named after the rule that it breaks.
  const std::vector<balancer_policy> broken{
      {"options", "", [](const auto&) { return status{}; }, find_balancer("random")->make},
      {"pick", "", nullptr, nullptr},
      {"pick", "", nullptr, &mutant<mistake::returns_id>::make},
      {"pick", "", nullptr, &mutant<mistake::stale_turn>::make},
      {"pick", "", nullptr, &mutant<mistake::expects_self>::make},
      {"pick", "", nullptr, &mutant<mistake::expects_key>::make},
      {"pick", "", nullptr, &mutant<mistake::skips_failing>::make},
      {"pick", "", nullptr, &mutant<mistake::exits>::make},
      {"locality", "", nullptr, &mutant<mistake::flips>::make},
      {"determinism", "", nullptr, &mutant<mistake::shares_state>::make},
  };
  for (const auto& policy : broken) {
    const auto lines = conformance(policy, {.seeds = 5});
    const auto line = lines.empty() ? "none" : lines.front();
    CHECK_MESSAGE(
        line.starts_with("rule " + std::string{policy.name} + " (docs/balancing.md#the-contract), seed "),
        line);
  }
}

TEST_CASE("no policy picks a node that is not there, and the same seed gives the same picks") {
  for (const auto& b : all_balancers()) {
    const std::string name{b.name};
    CAPTURE(name);
    for (std::uint64_t seed = 1; seed <= seeds_for_tier(100, 5); ++seed) {
      CAPTURE(seed);
      REQUIRE(picks_of(name, seed) == picks_of(name, seed));
    }
  }
}

TEST_CASE("with one node there is no choice") {
  for (const auto& b : all_balancers()) {
    CAPTURE(b.name);
    const auto p = policy_of(std::string{b.name});
    node_set one{1};
    prng random{5};
    p->nodes_changed(one.nodes);
    for (std::uint64_t i = 0; i < 100; ++i)
      REQUIRE(one.pick(*p, key_of(i), random, true) == node_id{1});
  }
}

TEST_CASE("every policy but local gives every node a part of many keys") {
  for (const auto& b : all_balancers()) {
    CAPTURE(b.name);
    const auto p = policy_of(std::string{b.name});
    node_set nodes{5};
    prng random{7};
    p->nodes_changed(nodes.nodes);
    std::map<node_id, int> taken;
    for (std::uint64_t i = 0; i < 5'000; ++i)
      ++taken[nodes.pick(*p, key_of(i), random, true)];
    if (p->always_local())
      CHECK(taken == std::map<node_id, int>{{node_id{1}, 5'000}});
    else
      for (const auto& c : nodes.nodes)
        CHECK(taken[c.node] > 500);
  }
}

TEST_CASE("commands without a key are taken too") {
  for (const auto& b : all_balancers()) {
    CAPTURE(b.name);
    const auto p = policy_of(std::string{b.name});
    node_set nodes{3};
    prng random{7};
    p->nodes_changed(nodes.nodes);
    for (int i = 0; i < 1'000; ++i)
      static_cast<void>(nodes.pick(*p, "", random, true));
    CHECK(nodes.outstanding() == 1'000);
  }
}

TEST_CASE("every policy names an option that it does not have") {
  for (const auto& b : all_balancers()) {
    CAPTURE(b.name);
    CHECK(!b.check_options({}));
    const auto wrong = b.check_options({{"no_such_option", "1"}});
    REQUIRE(wrong);
    CHECK(wrong->code == errc::bad_config);
    CHECK(wrong->message.find("no_such_option") != std::string::npos);
    CHECK(!b.summary.empty());
  }
}

TEST_CASE("options out of range, and names that are not known, are refused") {
  const auto message = [](const std::string& name, const balancers::policy_options& given) {
    const auto chosen = choose_balancer(name, given);
    const auto* wrong = std::get_if<failure>(&chosen);
    return wrong ? wrong->message : std::string{};
  };
  CHECK(message("dice", {}) == "unknown policy \"dice\"; known: local, random, round_robin, "
                               "least_connections, power_of_two, consistent_hash, rendezvous, adaptive");
  CHECK(message("consistent_hash", {{"virtual_nodes", "0"}}) ==
        "consistent_hash: option virtual_nodes must be a number from 1 to 1000, not \"0\"");
  CHECK(message("consistent_hash", {{"load_percent", "100"}}) != "");
  CHECK(message("adaptive", {{"explore_percent", "many"}}) ==
        "adaptive: option explore_percent must be a number from 1 to 50, not \"many\"");
  CHECK(message("consistent_hash", {{"load_percent", "150"}, {"virtual_nodes", "10"}}) == "");
  CHECK(message("adaptive", {{"explore_percent", "10"}, {"failure_weight", "0"}}) == "");
}

}  // namespace quorate::testing::conformance_test
