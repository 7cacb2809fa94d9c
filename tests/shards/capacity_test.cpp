// SPDX-License-Identifier: BSD-3-Clause
// Shards stay within their nodes' disks and replica limits, and the simulator notices if they do not.
#include "protocols/registry.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::capacity_test {

namespace {

constexpr std::uint64_t small_disk = 12'000;

/// The shards are logs, so each write makes them larger.
scenario growing(std::size_t observers, std::uint32_t shards, std::uint32_t replicas, duration lasts) {
  auto plan = quiet_scenario(1, observers, shards, lasts);
  plan.keyspaces[0].machine = "append_log";
  plan.keyspaces[0].replicas = replicas;
  plan.clients.value_bytes_max = 400;
  plan.shards.sleep_after = 500ms;
  return plan;
}

/// Two of five nodes fill up, and never get space back. Their replicas have left well before the faults end.
scenario two_small_disks() {
  auto plan = growing(2, 3, 3, 9s);
  add_fault(plan, 0s, fault_kind::low_disk, {1}, 1h, small_disk * 2 / 3);
  add_fault(plan, 0s, fault_kind::low_disk, {2}, 1h, small_disk * 2 / 3);
  return plan;
}

/// The replicas of n1 have nowhere to go.
scenario one_small_disk_of_three() {
  auto plan = growing(0, 2, 3, 6s);
  add_fault(plan, 0s, fault_kind::low_disk, {1}, 5600ms, small_disk);
  return plan;
}

scenario only_small_disks() {
  auto plan = growing(0, 2, 3, 6s);
  for (const std::uint32_t place : {1U, 2U, 3U})
    add_fault(plan, 0s, fault_kind::low_disk, {place}, 5600ms, small_disk + 1'000 * place);
  return plan;
}

/// A node joins that has no room for any of the shards. Copies are slow, as they are compared with a real reserve.
scenario small_newcomer() {
  auto plan = growing(1, 2, 3, 9s);
  plan.clients.think_max = 60ms;
  plan.shards.move_bytes = 10'000;
  add_fault(plan, 0s, fault_kind::low_disk, {4}, 1h, 2'000);
  add_fault(plan, 7s, fault_kind::join, {4});
  return plan;
}

scenario few_files() {
  auto plan = growing(2, 5, 3, 2s);
  plan.shards.n1_replicas_max = 1;
  return plan;
}

void with_every_protocol(scenario plan, const std::function<void(const report&)>& inspect,
                         const options& how = {}) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  const std::uint64_t seeds = wanted.counted ? wanted.seeds : seeds_for_tier(10);
  for (const auto& p : wanted.protocols())
    for (plan.seed = 1; plan.seed <= seeds; ++plan.seed) {
      INFO(p.name << ", seed " << plan.seed);
      auto traced = how;
      traced.trace = wanted.steps ? stdout : nullptr;
      const auto result = run(plan, p, traced);
      CHECK_MESSAGE(result.ok, result.failure);
      if (result.ok)
        inspect(result);
    }
}

/// The results of the keyspace's writes or reads that began in this time.
std::set<errc> results(const report& result, request_kind kind, duration from, duration to) {
  std::set<errc> codes;
  for (const auto& op : result.operations.list())
    if (!op.shards.keyspace.empty() && op.kind == kind && op.invoked >= from && op.invoked < to &&
        op.returned)
      codes.insert(op.code);
  return codes;
}

std::size_t replicas_on(const report& result, std::string_view name) {
  std::size_t count = 0;
  for (const auto& row : result.map->rows())
    count += static_cast<std::size_t>(std::ranges::count(row->holders(), name, &wire::Member::name));
  return count;
}

bool has_paused(const report& result) {
  return result.rare.contains("shards: a replica pauses");
}

/// Changes every M that the roles of this kind take.
template <class M, class F>
options with_changed_input(role_kind kind, F f) {
  options how;
  how.mutants.replace_role = [kind, f](std::unique_ptr<any_role> whole,
                                       const role_identity&) -> std::unique_ptr<any_role> {
    if (whole->kind() != kind)
      return whole;
    return std::make_unique<faulty_role>(std::move(whole), defect{nullptr, [f](node_id&, box& message) {
                                                                    change<M>(message, f);
                                                                    return true;
                                                                  }});
  };
  return how;
}

template <class M>
options with_changed_view(role_kind kind, void (*alter)(shard_view&)) {
  return with_changed_input<M>(kind, [alter](M& message) {
    auto view = *message.view;
    alter(view);
    message.view = std::make_shared<const shard_view>(std::move(view));
  });
}

void hide_full_disks(health_by_node& health) {
  for (auto& [node, one] : health)
    one.disk = disk_level::roomy;
}

void hide_limits(shard_view& view) {
  for (auto& [node, report] : view.reports)
    report = std::make_shared<const node_report>(
        node_report{report->replicas, {std::nullopt, limits::replicas_of_node_max}});
}

/// The planners lose the shards' reports while some disks are full and others are not, so the map misses a move that has
/// finished. `stable` is set by each view in which all disks are full.
options with_unreported_move(bool& stable) {
  options how;
  how.mutants.replace_role = [&stable](std::unique_ptr<any_role> whole,
                                       const role_identity&) -> std::unique_ptr<any_role> {
    if (whole->kind() != role_kind::planner)
      return whole;
    auto filter = [&stable, losing = false](node_id&, box& message) mutable {
      if (const auto* update = message.get<planner_view>()) {
        const auto& view = *update->view;
        const auto full = std::ranges::count_if(
            view.health, [](const auto& node) { return node.second.disk >= disk_level::full; });
        const auto all_full = std::cmp_equal(full, nodes_in(*view.record).size());
        if (all_full)
          stable = std::ranges::all_of(view.map->rows(), [](const auto& row) { return is_stable(*row); });
        losing = full > 0 && !all_full;
      }
      return !losing || message.get<shard_reports>() == nullptr;
    };
    return std::make_unique<faulty_role>(std::move(whole), defect{nullptr, filter});
  };
  return how;
}

std::string failed_check(const scenario& plan, const options& how) {
  return std::string{check_of(run(plan, all_protocols().front(), how).failure)};
}

}  // namespace

TEST_CASE("full nodes shed their replicas, and writes go on") {
  auto plan = two_small_disks();
  SUBCASE("without other faults") {}
  SUBCASE("with crashes during the moves") {
    plan.shards.crashes_in_moves = 30;
  }
  with_every_protocol(plan, [](const report& result) {
    CHECK(has_paused(result));
    CHECK(results(result, request_kind::write, 8s, 9s).contains(errc::ok));
    for (const auto& row : result.map->rows())
      CHECK(row->stable_members_size() == 3);
  });
}

TEST_CASE("a paused replica does not fill the disk that another has left") {
  // Both replicas of n2 pause. The move of one takes so long that the other has missed more than fits.
  auto plan = two_small_disks();
  plan.seed = 26;
  const auto result = run(plan, *find_protocol("raft"));
  CHECK_MESSAGE(result.ok, result.failure);
}

TEST_CASE("a replica with nowhere to go pauses, keeps its place, and catches up when there is room") {
  auto plan = one_small_disk_of_three();
  SUBCASE("while it runs") {}
  SUBCASE("across a restart") {
    // The simulated size lacks the journal, and so drops with the writes that a crash takes from the stores.
    add_fault(plan, 3900ms, fault_kind::low_disk, {1}, 1700ms);
    add_fault(plan, 4s, fault_kind::crash, {1}, 200ms);
  }
  with_every_protocol(plan, [](const report& result) {
    CHECK(has_paused(result));
    CHECK(results(result, request_kind::write, 4500ms, 5500ms) == std::set{errc::ok});
    CHECK_FALSE(result.rare.contains("shards: a replica is erased"));
  });
}

TEST_CASE("when all disks are full, writes are refused and reads go on") {
  with_every_protocol(only_small_disks(), [](const report& result) {
    CHECK(results(result, request_kind::write, 4500ms, 5500ms) == std::set{errc::disk_full});
    CHECK(results(result, request_kind::read, 4s, 5500ms) == std::set{errc::ok});
  });
}

TEST_CASE("a move that has changed the members finishes although its destination becomes full") {
  auto plan = growing(1, 4, 3, 9s);
  SUBCASE("with three replicas") {}
  SUBCASE("with one replica") {
    plan.keyspaces[0].replicas = 1;
  }
  add_fault(plan, 2s, fault_kind::low_disk, {2}, 1h);
  for (const std::uint32_t place : {1U, 3U, 4U})
    add_fault(plan, 5s, fault_kind::low_disk, {place}, 1h);
  auto stable = false;
  const auto inspect = [&](const report& result) {
    CHECK(std::exchange(stable, false));
    CHECK(results(result, request_kind::write, 7s, 8s) == std::set{errc::disk_full});
    CHECK(results(result, request_kind::read, 7s, 8s) == std::set{errc::ok});
  };
  with_every_protocol(plan, inspect, with_unreported_move(stable));
}

TEST_CASE("a paused replica returns when its shard needs it for a majority") {
  auto plan = growing(0, 2, 3, 5s);
  add_fault(plan, 1s, fault_kind::low_disk, {1}, 1h);
  add_fault(plan, 2s, fault_kind::crash, {2}, 1h);
  with_every_protocol(plan, [](const report& result) {
    CHECK(has_paused(result));
    CHECK(results(result, request_kind::write, 3500ms, 4500ms) == std::set{errc::disk_full});
    CHECK(results(result, request_kind::read, 3500ms, 4900ms) == std::set{errc::ok});
  });
}

TEST_CASE("the only replica of a shard moves away from a full disk without filling it") {
  auto plan = growing(0, 3, 1, 8s);
  add_fault(plan, 0s, fault_kind::low_disk, {1}, 1h, 6'000);
  with_every_protocol(plan, [](const report& result) { CHECK(replicas_on(result, "n1") == 0); });
}

TEST_CASE("a shard is not copied to a node that has no room for it") {
  with_every_protocol(small_newcomer(), [](const report& result) {
    CHECK(replicas_on(result, "n4") == 0);
    CHECK_FALSE(result.rare.contains("shards: a replica is erased"));
  });
}

TEST_CASE("a copy stops when its destination becomes full, and its part is erased") {
  auto plan = small_newcomer();
  plan.faults.erase(plan.faults.begin());
  plan.shards.move_bytes = 2'000;
  plan.faults_for = 10s;
  add_fault(plan, 8s, fault_kind::low_disk, {4}, 1h, 1'000'000);
  add_fault(plan, 8s, fault_kind::low_disk, {4}, 1h);
  with_every_protocol(plan, [](const report& result) {
    CHECK(result.rare.contains("shards: a replica is erased"));
    CHECK(results(result, request_kind::write, 9s, 10s) == std::set{errc::ok});
  });
}

TEST_CASE("a node gets no more replicas than it has file descriptors for") {
  with_every_protocol(few_files(), [](const report& result) { CHECK(replicas_on(result, "n1") == 1); });
}

TEST_CASE("every capacity mutant is caught") {
  if (run_options_of_environment().one_run())
    return;
  SUBCASE("a replica writes through the reserve") {
    const auto how = with_changed_input<disk_measured>(
        role_kind::reconciler, [](disk_measured& disk) { disk.level = disk_level::roomy; });
    CHECK(failed_check(one_small_disk_of_three(), how) == "space");
  }
  SUBCASE("a shard takes writes without a majority that has room") {
    const auto how = with_changed_view<service_view>(role_kind::shard_service,
                                                     [](shard_view& view) { hide_full_disks(view.health); });
    CHECK(failed_check(only_small_disks(), how) == "space");
  }
  SUBCASE("replicas pause although they are the majority") {
    const auto how = with_changed_input<health_changed>(role_kind::reconciler, [](health_changed& health) {
      hide_full_disks(health.nodes);
      health.reports.clear();
    });
    const auto result = run(only_small_disks(), all_protocols().front(), how);
    CHECK(results(result, request_kind::read, 4s, 5500ms) != std::set{errc::ok});
  }
  SUBCASE("the planner leaves replicas on a full node") {
    const auto how = with_changed_view<planner_view>(role_kind::planner, [](shard_view& view) {
      hide_full_disks(view.health);
      hide_limits(view);  // or it moves a paused replica once what that has missed does not fit
    });
    CHECK(failed_check(two_small_disks(), how) == "moves");
  }
  SUBCASE("the planner ignores free space") {
    const auto result = run(small_newcomer(), all_protocols().front(),
                            with_changed_view<planner_view>(role_kind::planner, hide_limits));
    CHECK((check_of(result.failure) == "space" || result.rare.contains("shards: a replica is erased")));
  }
  SUBCASE("the planner ignores a node's limit") {
    CHECK(failed_check(few_files(), with_changed_view<planner_view>(role_kind::planner, hide_limits)) ==
          "space");
  }
}

}  // namespace quorate::testing::capacity_test
