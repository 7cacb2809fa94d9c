// SPDX-License-Identifier: BSD-3-Clause
// What a user sees of keyspaces while a simulated cluster grows, loses nodes and is upgraded.
#include "protocols/registry.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/shards/shard_mutants.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::directed_test {

namespace {

/// Runs the scenario with every protocol, and passes each report to `inspect`. A full run has more seeds.
void with_every_protocol(scenario plan, const std::function<void(const report&)>& inspect,
                         const options& how = {}) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& p : wanted.protocols())
    for (plan.seed = 1; plan.seed <= (full_run() ? 5 : 1); ++plan.seed) {
      INFO(p.name << ", seed " << plan.seed);
      auto traced = how;
      traced.trace = wanted.steps ? stdout : nullptr;
      const auto result = run(plan, p, traced);
      CHECK_MESSAGE(result.ok, result.failure);
      if (result.ok)
        inspect(result);
    }
}

using operation_filter = std::function<bool(const operation&)>;

/// Checks that there are keyspace operations that match, and that all of them succeeded within `longest`.
void check_all_succeed(const report& result, duration longest, const operation_filter& matches = {}) {
  std::size_t count = 0;
  for (const auto& op : result.operations.list()) {
    if (op.shards.keyspace.empty() || (matches && !matches(op)))
      continue;
    ++count;
    INFO("operation " << op.number << " on n" << op.at.value << " at " << op.invoked / 1ms << " ms");
    CHECK_MESSAGE(op.code == errc::ok, std::string{to_string(op.code)} << " " << op.result);
    CHECK((op.returned.value_or(op.invoked) - op.invoked) / 1ms <= longest / 1ms);
  }
  CHECK(count >= 10);
}

std::map<std::string, std::size_t> replicas_by_node(const report& result) {
  std::map<std::string, std::size_t> replicas;
  for (const auto& row : result.map->rows())
    for (const auto& node : row->target())
      ++replicas[node.name()];
  return replicas;
}

std::size_t replicas_on(const shards::Shard& row, const std::set<std::string>& names) {
  return static_cast<std::size_t>(std::ranges::count_if(
      row.target(), [&](const wire::Member& node) { return names.contains(node.name()); }));
}

/// Checks that `count` shards have a new group with all its replicas, and that their old replicas were set
/// aside.
void check_restored(const report& result, std::uint64_t count) {
  const auto& keyspace = *result.map->find("k");
  const auto replicas = keyspace.settings.replicas();
  std::uint64_t restored = 0;
  for (const auto& row : keyspace.shards) {
    CHECK(static_cast<std::uint32_t>(row->stable_members_size()) == replicas);
    CHECK((row->first().start() > 0) == (row->group() > keyspace.shards.size()));
    restored += row->first().start() > 0 ? 1 : 0;
  }
  REQUIRE(restored == count);
  const auto set_aside = result.rare.find("shards: a replica is set aside");
  REQUIRE(set_aside != result.rare.end());
  CHECK(set_aside->second >= count * replicas);
}

}  // namespace

TEST_CASE("a cluster grows from 3 to 6 to 12 nodes under load without a failed request or a broken stream") {
  auto plan = quiet_scenario(0, 9, 12, 5s);
  plan.subscribers = 2;
  plan.shards.sleep_after = 500ms;
  add_fault(plan, 1s, fault_kind::join, {4, 5, 6});
  add_fault(plan, 3s, fault_kind::join, {7, 8, 9, 10, 11, 12});
  with_every_protocol(plan, [](const report& result) {
    check_all_succeed(result, 1s);
    CHECK_FALSE(result.rare.contains("shards: a stream ends with an error"));
    const auto replicas = replicas_by_node(result);
    CHECK(replicas.size() == 12);
    for (const auto& one : replicas)
      CHECK_MESSAGE(one.second == 3, one.first);
  });
}

TEST_CASE("replicas spread over zones, and a node without shards only routes") {
  auto plan = quiet_scenario(0, 4, 4, 2s);
  plan.shards.zones = 3;
  plan.shards.routers = 1;
  plan.shards.sleep_after = 500ms;
  with_every_protocol(plan, [](const report& result) {
    check_all_succeed(result, 1s, [](const operation& op) { return op.at == node_id{7}; });
    CHECK_FALSE(replicas_by_node(result).contains("n7"));
    for (const auto& row : result.map->rows())
      for (const auto& zone : {std::set<std::string>{"n1", "n4"}, {"n2", "n5"}, {"n3", "n6"}})
        CHECK(replicas_on(*row, zone) == 1);
  });
}

TEST_CASE("the replicas of a killed node are rebuilt elsewhere, and no request at another node fails") {
  auto plan = quiet_scenario(0, 2, 4, 5s);
  plan.shards.sleep_after = 500ms;
  add_fault(plan, 2s, fault_kind::kill, {2});
  SUBCASE("after replace_after") {
    plan.timings.replace_after = 1s;
  }
  SUBCASE("when it is removed") {
    add_fault(plan, 2500ms, fault_kind::remove_node, {2});
  }
  with_every_protocol(plan, [](const report& result) {
    check_all_succeed(result, 2s, [](const operation& op) { return op.at != node_id{2}; });
    const std::map<std::string, std::size_t> even{{"n1", 3}, {"n3", 3}, {"n4", 3}, {"n5", 3}};
    CHECK(replicas_by_node(result) == even);
  });
}

TEST_CASE("a shard without a majority affects only its own keys") {
  constexpr std::uint32_t shard_count = 6;
  auto plan = quiet_scenario(0, 3, shard_count, 8s);
  plan.shards.sleep_after = 500ms;
  plan.clients.timeout_min = plan.clients.timeout_max = 1500ms;
  plan.clients.window = 8;
  plan.clients.local_reads = 0;
  add_fault(plan, 3s, fault_kind::crash, {4, 5, 6}, 1h);
  with_every_protocol(plan, [](const report& result) {
    const auto has_majority = [&](const operation& op) {
      const auto& row = *result.map->find("k")->shards[shard_of(op.key, shard_count)];
      return replicas_on(row, {"n1", "n2", "n3"}) >= 2;
    };
    const auto during_outage = [](const operation& op) {
      return op.at.value <= 3 && !op.key.empty() && op.invoked > 3s && op.invoked < 6s;
    };
    check_all_succeed(result, 1500ms,
                      [&](const operation& op) { return during_outage(op) && has_majority(op); });
    std::size_t affected = 0;
    for (const auto& op : result.operations.list())
      if (during_outage(op) && !has_majority(op)) {
        ++affected;
        CHECK((op.code == errc::no_quorum || op.code == errc::unknown_outcome));
      }
    CHECK(affected > 0);
  });
}

// The workload's check requires a restored shard to have the backup's writes, and none of the later ones.
TEST_CASE(
    "a restore replaces only the shard without a majority, which then serves while the lost node is down") {
  auto plan = shard_shapes::restoring(0);
  plan.subscribers = 2;
  with_every_protocol(plan, [](const report& result) {
    check_restored(result, 1);
    check_all_succeed(result, 1s, [](const operation& op) { return op.at != node_id{4} && op.invoked > 3s; });
  });
}

TEST_CASE("restored shards acknowledge nothing until they have all their replicas") {
  // Each shard lacks another of the four nodes, so two have both n3 and n4.
  constexpr std::uint32_t shard_count = 4;
  auto plan = quiet_scenario(0, 1, shard_count, 3500ms);
  plan.shards.sleep_after = 300ms;
  plan.clients.timeout_min = plan.clients.timeout_max = 300ms;
  add_fault(plan, 1200ms, fault_kind::restore_keyspace, {1}, 300ms);
  add_fault(plan, 1500ms, fault_kind::crash, {3, 4}, 1h);
  with_every_protocol(plan, [](const report& result) {
    check_restored(result, 2);
    std::size_t writes = 0;
    for (const auto& op : result.operations.list())
      if (op.kind == request_kind::write && !op.shards.keyspace.empty() && op.invoked > 1500ms &&
          op.invoked < 3100ms &&
          result.map->find("k")->shards[shard_of(op.key, shard_count)]->first().start() > 0) {
        ++writes;
        CHECK(op.code != errc::ok);
      }
    CHECK(writes > 0);
  });
}

TEST_CASE("idle shards sleep and stay silent, also beside a dead node and with open streams") {
  auto plan = quiet_scenario(0, 1, 4, 2s);
  plan.subscribers = 2;
  plan.shards.idle_for = 6s;
  plan.converge_within = 15s;
  SUBCASE("all nodes run") {}
  SUBCASE("a node is dead") {
    add_fault(plan, 1500ms, fault_kind::kill, {1});
  }
  // The simulator checks the silence at the end of every run.
  with_every_protocol(plan, [](const report& result) { CHECK(replicas_by_node(result).size() == 4); });
}

TEST_CASE("with open access, keyspaces serve while group 0 is down, also after a restart") {
  // Five replicas on six nodes keep a majority without two of group 0's three members.
  auto plan = quiet_scenario(0, 3, 2, 7s);
  plan.keyspaces[0].replicas = 5;
  plan.shards.sleep_after = 500ms;
  add_fault(plan, 2s, fault_kind::crash, {1, 2}, 1h);
  add_fault(plan, 4s, fault_kind::crash, {3, 4, 5, 6}, 100ms);
  with_every_protocol(plan, [](const report& result) {
    const auto between = [](duration from, duration to) {
      return
          [from, to](const operation& op) { return op.at.value > 2 && op.invoked > from && op.invoked < to; };
    };
    check_all_succeed(result, 1s, between(2s, 3s));
    check_all_succeed(result, 2s, between(4200ms, 5s));
  });
}

TEST_CASE("a cluster of feature level 4 gets its keyspaces once it is upgraded") {
  auto plan = quiet_scenario(0, 1, 3, 6s);
  plan.level = shards_level - 1;
  plan.shards.group_0_calls = 50;
  plan.shards.sleep_after = 500ms;
  add_fault(plan, 1500ms, fault_kind::upgrade, {1, 2, 3, 4}, 400ms);
  with_every_protocol(plan, [](const report& result) {
    check_all_succeed(result, 1s);
    CHECK(std::ranges::any_of(result.operations.list(), [](const operation& op) {
      return op.shards.keyspace.empty() && op.code == errc::ok && op.invoked < 1s;
    }));
    CHECK(replicas_by_node(result).size() == 4);
  });
}

TEST_CASE("a scenario runs a user's workload in its keyspaces, with a check for each shard") {
  auto plan = scenario::from_seed(4, 3);
  plan.keyspaces = {{.name = "own", .shards = 2, .machine = "append_log"}};
  options how;
  how.work = append_workload;
  with_every_protocol(
      plan,
      [](const report& result) {
        std::set<std::uint32_t> written;
        for (const auto& op : result.operations.list())
          if (op.kind == request_kind::write && op.code == errc::ok && op.routed_to)
            written.insert(*op.routed_to);
        CHECK(written.size() == 2);
        CHECK(result.count.searches == 3);
      },
      how);
}

}  // namespace quorate::testing::directed_test
