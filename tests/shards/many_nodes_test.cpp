// SPDX-License-Identifier: BSD-3-Clause
// What a node costs and serves in a cluster of many nodes.
#include "protocols/registry.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/shards/large_cluster.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>

namespace quorate::testing::many_nodes_test {

namespace {

/// 100 by default, which is above the limit of level 4. QUORATE_NODES selects another size.
std::uint32_t larger_size() {
  if (const auto* given = std::getenv("QUORATE_NODES"))
    return static_cast<std::uint32_t>(std::clamp(std::strtoul(given, nullptr, 10), 30UL, 1'027UL));
  return full_run() ? 1'000 : 100;
}

void await(large_cluster& nodes, const std::string& goal, const std::function<bool()>& reached) {
  const auto done = nodes.run_until(reached);
  REQUIRE_MESSAGE(done, "waiting until " << goal << ": " << nodes.violation());
}

/// Returns the mean number of messages that a non-voting node sends and receives in an idle second.
double measure_idle_traffic(large_cluster& nodes) {
  constexpr std::uint64_t seconds = 3;
  nodes.start();
  await(nodes, "all shards sleep", [&] { return nodes.is_idle(); });
  nodes.run_for(500ms);
  nodes.reset_traffic();
  nodes.run_for(std::chrono::seconds(seconds));
  REQUIRE(nodes.violation() == "");

  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  for (auto id = large_cluster::members + 1; id <= nodes.size(); ++id) {
    CAPTURE(id);
    std::set<node_id> expected{node_id{1}, node_id{2}, node_id{3}};
    for (const auto& row : nodes.map().held_by(node_id{id}))
      for (const auto& holder : row->holders())
        expected.emplace(holder.id());
    expected.erase(node_id{id});
    const auto& traffic = nodes.traffic_of(node_id{id});
    CHECK(traffic.peers == expected);
    // Each way and second: a heartbeat for each peer, and a progress report for each member.
    CHECK(traffic.messages <= 2 * (seconds + 1) * (expected.size() + large_cluster::members));
    messages += traffic.messages;
    bytes += traffic.bytes;
  }
  const auto& voter = nodes.traffic_of(node_id{1});
  CHECK(voter.heartbeat_bytes_max < 256);
  const auto node_seconds = (nodes.size() - large_cluster::members) * seconds;
  const auto mean = static_cast<double>(messages) / static_cast<double>(node_seconds);
  if (full_run() || std::getenv("QUORATE_NODES") != nullptr)
    MESSAGE(nodes.size() << " nodes, sent and received in an idle second: " << mean << " messages and "
                         << bytes / node_seconds << " bytes at a non-voting node, "
                         << voter.messages / seconds << " messages at a voting one");
  return mean;
}

std::string key_in(std::uint32_t shard, std::uint32_t shards) {
  for (std::uint32_t number = 0;; ++number)
    if (auto key = "a" + std::to_string(number); shard_of(key, shards) == shard)
      return key;
}

/// Writes `value` to each shard through a random node other than `dead`, and reads it through another.
void write_and_read_all_shards(large_cluster& nodes, const std::string& value, node_id dead,
                               duration longest) {
  prng random{value.size()};
  const auto shards = static_cast<std::uint32_t>(nodes.map().rows().size());
  for (const auto kind : {request_kind::write, request_kind::read}) {
    std::vector<std::uint64_t> numbers;
    for (std::uint32_t shard = 0; shard < shards; ++shard) {
      auto at = dead;
      while (at == dead)
        at = node_id{static_cast<std::uint32_t>(random.between(1, nodes.size()))};
      const auto key = key_in(shard, shards);
      numbers.push_back(
          nodes.request(at, kind, key, kind == request_kind::write ? kvs::put(key, value) : kvs::get(key)));
    }
    await(nodes, "all requests have returned", [&] {
      return std::ranges::all_of(numbers, [&](auto n) { return nodes.operations()[n].returned.has_value(); });
    });
    for (const auto number : numbers) {
      const auto& op = nodes.operations()[number];
      INFO(value << ": " << op.key << " through n" << op.at.value);
      CHECK_MESSAGE(op.code == errc::ok, std::string{to_string(op.code)} << " " << op.result);
      CHECK((op.returned.value_or(op.invoked) - op.invoked) / 1ms <= longest / 1ms);
      if (kind == request_kind::read)
        CHECK(op.result.find(value) != std::string::npos);
    }
  }
}

}  // namespace

TEST_CASE("many nodes: an idle node costs no more than among 30, and any node serves while one is dead") {
  if (run_options_of_environment().one_run())
    return;
  const invariant_trap trap;
  const auto& ordering = *find_protocol("mencius");
  large_cluster few{30, ordering};
  const auto among_few = measure_idle_traffic(few);
  large_cluster many{larger_size(), ordering};
  CHECK(measure_idle_traffic(many) <= 1.5 * among_few);

  write_and_read_all_shards(many, "first requests", {}, 1s);
  // Routers try a shard's first node first, and most of them get no heartbeats from it.
  node_id victim;
  for (const auto& row : many.map().rows())
    victim = std::max(victim, node_id{row->target(0).id()});
  REQUIRE(victim.value > large_cluster::members);
  many.kill(victim);
  write_and_read_all_shards(many, "with a dead node", victim, 2s);
  await(many, "its replicas are rebuilt", [&] { return many.map().held_by(victim).empty(); });
  const auto& unheard = many.map().head().health().unheard();
  CHECK(std::vector<std::uint32_t>(unheard.begin(), unheard.end()) == std::vector{victim.value});
  write_and_read_all_shards(many, "after its replacement", victim, 1s);
}

TEST_CASE("many nodes: a cluster becomes large under load and loses a node, and no request fails") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  constexpr node_id victim{5};
  auto plan = quiet_scenario(1, 18, 7, 9s);
  plan.clients.think_max = 2s;
  plan.shards.sleep_after = 500ms;
  plan.timings.replace_after = 1s;
  add_fault(plan, 1500ms, fault_kind::join, {18, 19, 20, 21});
  add_fault(plan, 3s, fault_kind::kill, {victim.value});
  for (const auto& ordering : wanted.protocols()) {
    INFO(ordering.name);
    const auto result = run(plan, ordering);
    REQUIRE_MESSAGE(result.ok, result.failure);
    CHECK(result.rare.contains("shards: a node is killed"));
    for (const auto& op : result.operations.list())
      if (!op.shards.keyspace.empty() && op.at != victim)
        CHECK_MESSAGE(op.code == errc::ok, "operation " << op.number << ": " << op.result);
    for (const auto& row : result.map->rows())
      CHECK(std::ranges::count(row->holders(), "n5", &wire::Member::name) == 0);
    if (!full_run())
      break;
  }
}

}  // namespace quorate::testing::many_nodes_test
