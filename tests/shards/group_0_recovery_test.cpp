// SPDX-License-Identifier: BSD-3-Clause
// A forced recovery of group 0 from an outdated member costs no write of a shard.
#include "runtime/shards/shard_view.hpp"
#include "tests/known_seeds.hpp"
#include "tests/shards/group_0_disaster.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::group_0_recovery_test {

namespace {

/// The reconciler sees each lost row as `spoil` leaves it.
std::function<defect()> spoiling_lost_rows(void (*spoil)(shards::Shard&)) {
  const auto rewrite = [spoil](cluster_changed& changed) {
    if (std::ranges::none_of(changed.map->rows(), &shards::Shard::lost))
      return;
    std::vector<keyspace_entry> keyspaces;
    for (const auto& [name, keyspace] : changed.map->keyspaces())
      for (auto& row : keyspaces.emplace_back(keyspace).shards) {
        auto spoiled = *row;
        if (row->lost())
          spoil(spoiled);
        row = std::make_shared<const shards::Shard>(std::move(spoiled));
      }
    changed.map = std::make_shared<const shard_map>(
        shard_map::of(changed.map->version(), std::move(keyspaces), changed.map->history()));
  };
  return [rewrite] {
    return defect{nullptr, [rewrite](node_id&, box& message) {
                    change<cluster_changed>(message, rewrite);
                    return true;
                  }};
  };
}

void swap_keyspaces(router_view& told) {
  const auto& map = *told.view->map;
  if (map.history() == 0 || map.keyspaces().size() != 2)
    return;
  std::vector keyspaces{*map.find("k"), *map.find("late")};
  std::swap(keyspaces[0].shards, keyspaces[1].shards);
  auto view = *told.view;
  view.map =
      std::make_shared<const shard_map>(shard_map::of(map.version(), std::move(keyspaces), map.history()));
  told.view = std::make_shared<const shard_view>(std::move(view));
}

bool is_caught(std::string_view check, lost_history what, const std::function<defect()>& mutant) {
  return any_seed("recovery of group 0: " + std::string{check}, 200, [&](std::uint64_t seed) {
    return disaster{seed, mutant}.play(what).starts_with(check);
  });
}

}  // namespace

TEST_CASE("shards keep all acknowledged writes when group 0 is recovered from an outdated member") {
  constexpr auto kinds = static_cast<std::uint64_t>(lost_history::count);
  const auto* wanted = std::getenv("QUORATE_SEEDS");
  const auto seeds = wanted != nullptr ? std::stoull(wanted) : seeds_for_tier(600, 50);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    CHECK(disaster{seed, {}}.play(static_cast<lost_history>(seed % kinds)) == "");
  }
}

TEST_CASE("mutants of the recovery of group 0 are caught") {
  SUBCASE("a claimed row starts replicas") {
    CHECK(is_caught("votes", lost_history::recreation,
                    spoiling_lost_rows([](shards::Shard& row) { row.set_lost(row.target().empty()); })));
  }
  SUBCASE("a node erases the replicas that the recovered map does not list") {
    CHECK(is_caught("return", lost_history::nothing, spoiling_lost_rows([](shards::Shard& row) {
                      row.set_lost(false);
                      row.set_votes_from(1);
                    })));
  }
  SUBCASE("the groups of one keyspace are taken back as another's") {
    const auto mixes_up = [] {
      return defect{[](std::vector<effect>& list) { change<router_view>(list, swap_keyspaces); }};
    };
    CHECK(is_caught("data", lost_history::new_keyspace, mixes_up));
  }
}

}  // namespace quorate::testing::group_0_recovery_test
