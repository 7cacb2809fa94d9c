// SPDX-License-Identifier: BSD-3-Clause
// Programs that support different feature levels agree on the level of their cluster.
#include "actors/ensure.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::feature_level_test {

namespace {

constexpr std::uint32_t older_level = level_newest - 1;

/// A node that requires the older program's level in every epoch. The mutant takes the first level from its program.
class checked_node final : public assembly {
public:
  checked_node(std::unique_ptr<assembly> node, bool mutated) : node_(std::move(node)), mutated_(mutated) {}
  void start() override { node_->start(); }
  void on(node_id from, const box& message) override {
    if (const auto* began = message.get<epoch_began>())
      ENSURE(began->record.level() == older_level, "an epoch has the wrong feature level");
    const auto* original = message.get<founded>();
    if (original == nullptr || !mutated_)
      return node_->on(from, message);
    auto changed = *original;
    changed.level = level_newest;
    node_->on(from, box::of(std::move(changed)));
  }

private:
  std::unique_ptr<assembly> node_;
  bool mutated_;
};

/// Runs n1 with an older program. The other members and all joiners run the current one.
findings explore_mixed_versions(const protocol& ordering, std::uint64_t seeds, bool mutated) {
  exploration what;
  what.seeds = seeds;
  what.shape = [](scenario& s) { draw_changes(s, all_protocols().size()); };
  options how;
  how.make = [mutated](node_setup setup, role_runner& runner) -> std::unique_ptr<assembly> {
    if (setup.name == "n1")
      setup.level = older_level;
    return std::make_unique<checked_node>(whole_node()(setup, runner), mutated);
  };
  return explore(what, ordering, how);
}

}  // namespace

TEST_CASE("newer members and joiners run at the feature level that the cluster was bootstrapped with") {
  for (const auto& ordering : all_protocols())
    for (const auto& failed : explore_mixed_versions(ordering, seeds_for_tier(200), false).failures)
      FAIL_CHECK(ordering.name << ", seed " << failed.seed << ": " << failed.failure);
}

TEST_CASE("a node that takes the first feature level from its program is caught") {
  const auto found = explore_mixed_versions(*find_protocol("mencius"), 20, true);
  REQUIRE(!found.failures.empty());
  CHECK(found.failures.front().failure.find("wrong feature level") != std::string::npos);
}

}  // namespace quorate::testing::feature_level_test
