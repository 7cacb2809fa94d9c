// SPDX-License-Identifier: BSD-3-Clause
// A parent stays for the members that have missed its split, and for the backups that still read it.
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/shards/backup_operator.hpp"
#include "tests/shards/split_scenarios.hpp"
#include "tests/tier.hpp"

namespace quorate::testing::live_split {

namespace {

constexpr duration absent_until = 9s;

/// n3 is down from before the split until long after the time for which parents are usually kept.
scenario split_without_n3(std::uint64_t seed, std::uint32_t from, std::uint32_t to,
                          duration lasts = absent_until) {
  auto plan = quiet_split(seed, from, to, lasts);
  plan.clients.think_max = 200ms;
  plan.faults.insert(plan.faults.begin(), {1s, absent_until - 1s, fault_kind::crash, {node_id{3}}});
  return plan;
}

/// The planners take every replica to have its state, and none to serve a backup.
options with_planners_that_keep_no_parent() {
  options how;
  plant(how, role_kind::planner, [](const role_identity&) {
    const auto pretend = [](planner_view& update) {
      auto view = *update.view;
      node_report all;
      for (const auto& row : view.map->rows())
        all.replicas[group_id{row->group()}] = {replica_state::serving, epoch_id{row->stable_epoch()}};
      all.room.replicas_max = limits::replicas_of_node_max;
      for (const auto& [node, described] : nodes_in(*view.record))
        view.reports[node] = std::make_shared<const node_report>(all);
      update.view = std::make_shared<const shard_view>(std::move(view));
    };
    return defect{nullptr, [pretend](node_id&, box& message) {
                    change<planner_view>(message, pretend);
                    return true;
                  }};
  });
  return how;
}

/// Some members miss the split, others crash or run out of room around their return, and shards may move.
scenario any_absence(std::uint64_t seed) {
  prng random{seed};
  const auto from = static_cast<std::uint32_t>(random.between(1, 2));
  auto plan = quiet_split(seed, from, from << random.between(1, 2), 7s);
  plan.clients.think_max = 400ms;
  plan.clients.timeout_min = plan.clients.timeout_max = 1s;
  plan.shards.keep_parents_for = 1500ms;
  plan.subscribers = seed % 2;
  plan.network.loss = static_cast<double>(seed % 3);
  const auto is_wide = seed % 4 == 0;
  plan.observers = is_wide ? 2 : random.below(2);
  plan.keyspaces[0].replicas = is_wide ? 5 : 3;
  const auto between = [&](std::uint64_t first_ms, std::uint64_t last_ms) {
    return duration{std::chrono::milliseconds{random.between(first_ms, last_ms)}};
  };
  for (std::uint32_t place = 3; place <= (is_wide ? 4 : 3); ++place)
    add_fault(plan, between(1'000, 1'700), fault_kind::crash, {place}, between(500, 5'000));
  for (const std::uint32_t place : {1U, 2U, 5U}) {
    if (place > plan.members + plan.observers)
      continue;
    if (random.chance(60))
      add_fault(plan, between(1'500, 5'000), fault_kind::low_disk, {place}, between(50, 600));
    if (random.chance(30))
      add_fault(plan, between(3'000, 6'500), fault_kind::crash, {place}, between(20, 1'000));
  }
  std::ranges::stable_sort(plan.faults, {}, &fault::at);
  return plan;
}

}  // namespace

TEST_CASE("a member that has missed splits makes its children from its parent, however late it returns") {
  for (const auto& [from, to] : {std::pair{2U, 4U}, {1U, 8U}}) {
    INFO("from " << from << " to " << to << " shards");
    options how;
    how.drive = [](cluster&, sim_context& around) {
      around.events.at(absent_until - 1ms, [&around] {
        const auto& map = *around.shards->map();
        if (map.is_splitting(*map.find("k")))
          around.result.fail("split", "it waits for the node that is down");
      });
    };
    for (const auto& result : run_directed(split_without_n3(0, from, to), how)) {
      CHECK(shards_at_end(result) == to);
      check_served(result, 2s, node_id{3});
      CHECK(times(result, "a member starts a child without its state") == 0);
      CHECK(times(result, "a clone is durable") == 3 * 2 * (to - from));
    }
  }
}

TEST_CASE("a member that has missed a split completes a majority at once") {
  auto plan = split_without_n3(0, 1, 2, 12s);
  plan.shards.move_bytes = 100;
  add_fault(plan, absent_until - 100ms, fault_kind::crash, {2}, 1h);
  for (const auto& result : run_directed(plan)) {
    std::size_t writes = 0;
    for (const auto& op : result.operations.list())
      if (op.kind == request_kind::write && op.at == node_id{1} && op.invoked > absent_until + 1s &&
          op.invoked < 11s && op.shards.part == shard_selector::scope::key) {
        ++writes;
        CHECK(op.code == errc::ok);
      }
    CHECK(writes > 0);
  }
}

TEST_CASE(
    "nodes that run out of room erase a parent, and a member that has missed it then copies the children") {
  auto plan = split_without_n3(0, 1, 4);
  add_fault(plan, 6s, fault_kind::low_disk, {1}, 300ms);
  add_fault(plan, 7s, fault_kind::low_disk, {2}, 300ms);
  for (const auto& result : run_directed(plan)) {
    CHECK(times(result, "a node erases its parent early") == 2 * 3);
    CHECK(times(result, "a member starts a child without its state") == 4);
  }
}

TEST_CASE("the only copy of a shard's keys stays while its children have no majority") {
  // The other two members are gone when n3 returns. Further members keep group 0 going.
  auto plan = split_without_n3(0, 1, 2, 16s);
  plan.members = 5;
  plan.shards.routers = 2;
  add_fault(plan, absent_until - 100ms, fault_kind::crash, {1, 2}, 1h);
  const auto count_stores = [](std::size_t& stores, options how) {
    how.drive = [&stores](cluster& nodes, sim_context& around) {
      around.events.at(16s - 1ms, [&] { stores = nodes.node(2).disk().shards().count(group_id{1}); });
    };
    return how;
  };
  std::size_t parents = 0;
  if (!run_directed(plan, count_stores(parents, {})).empty())
    CHECK(parents == 1);
  plan.seed = 1;
  const auto mutated = run(plan, protocol_of(1), count_stores(parents, with_planners_that_keep_no_parent()));
  CHECK_MESSAGE(mutated.failure.find("has no copy of") != std::string::npos, mutated.failure);
}

TEST_CASE("a backup that began before a split can be read long after it") {
  auto plan = quiet_split(1, 1, 4, 6s);
  plan.clients.think_max = 500ms;
  plan.clients.timeout_min = plan.clients.timeout_max = 1s;
  plan.shards.keep_parents_for = 1500ms;
  std::optional<backup_operator> backups;
  const auto with_slow_backups = [&backups](options how) {
    how.drive = [&backups](cluster& nodes, sim_context& around) {
      backups.emplace(
          nodes, around,
          backup_operator::habits{.deaths = 0, .last_cut_before = split_at - 200ms, .download_delay = 4s});
    };
    return how;
  };
  for (const auto& result : run_directed(plan, with_slow_backups({}))) {
    CHECK(result.rare.contains("backups"));
    CHECK_FALSE(result.rare.contains("backups: a download fails"));
  }
  CHECK_FALSE(run(plan, protocol_of(1), with_slow_backups(with_planners_that_keep_no_parent()))
                  .rare.contains("backups"));
}

TEST_CASE("splits keep every copy while members are absent and disks run low") {
  if (run_options_of_environment().one_run())
    return;
  const auto reached = explore_splits(seeds_for_tier(240), [](std::uint64_t seed) {
    return run(any_absence(seed), protocol_of(seed), traced());
  });
  if (run_options_of_environment().counted || sanitized)
    return;
  CHECK(reached.contains("split: a node erases its parent early"));
  CHECK(reached.contains("split: a member starts a child without its state"));
}

}  // namespace quorate::testing::live_split
