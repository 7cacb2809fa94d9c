// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/slow_scenario.hpp"

#include "balancers/registry.hpp"
#include "protocols/registry.hpp"

#include <algorithm>
#include <array>

namespace quorate::testing {

scenario slow_scenario(std::uint64_t seed, fault_kind kind, node_id member, bool in_keyspace) {
  using namespace std::chrono_literals;
  // A small capacity keeps the history short.
  constexpr std::uint64_t cost_ms = 25;
  scenario s;
  s.seed = seed;
  s.as_user_code = false;
  s.checks_service = true;
  s.command_cost = std::chrono::milliseconds{cost_ms};
  s.faults_for = 22s;
  s.settle = 8s;  // for the slow member's backlog
  s.clients.operations_max = s.clients.window = 1'000;
  s.clients.think_max = 400ms;
  s.clients.timeout_min = s.clients.timeout_max = 5s;
  s.clients.reads = s.clients.local_reads = 2;
  s.clients.value_bytes_max = s.clients.flood_bytes = 4;
  if (in_keyspace) {
    s.shards.group_0_calls = 0;
    auto& keyspace = s.keyspaces.emplace_back();
    keyspace.name = "k";
    keyspace.shards = 1;
    keyspace.replicas = 3;
    keyspace.machine = s.machine;
  }
  auto& added = s.faults.emplace_back(fault{2s, 15s, kind, {member}});
  if (kind == fault_kind::slow_executor) {
    added.amount = 9 * cost_ms;
  } else if (kind == fault_kind::slow_disk) {
    added.amount = 200;
  } else if (kind == fault_kind::hung_disk) {
    s.backlog_bytes_max = 32'000;
    s.clients.value_bytes_max = 1'000;
  } else if (kind == fault_kind::overload) {
    added.nodes = {node_id{1}, node_id{2}, node_id{3}};
    added.amount = 1'000 / cost_ms;
  }
  return s;
}

scenario draw_slow_scenario(std::uint64_t seed, bool in_keyspace) {
  constexpr std::array lasting{fault_kind::slow_executor, fault_kind::hung_disk, fault_kind::overload,
                               fault_kind::slow_disk};
  constexpr std::array brief{fault_kind::crash, fault_kind::cut_off, fault_kind::set_protocol,
                             fault_kind::set_members};
  prng random{seed * 31 + 23'003};
  const auto any_member = [&] { return node_id{static_cast<std::uint32_t>(random.between(1, 3))}; };
  const auto any_time = [&](std::uint64_t min_ms, std::uint64_t max_ms) {
    return std::chrono::milliseconds{random.between(min_ms, max_ms)};
  };
  auto s = slow_scenario(seed, lasting.at(seed % lasting.size()), any_member(), in_keyspace);
  s.faults.front().amount = s.faults.front().amount * random.between(30, 200) / 100;
  s.as_user_code = random.chance(50);
  if (random.chance(30))
    s.balancer = all_balancers()[random.below(all_balancers().size())].name;
  if (random.chance(30))
    s.log.entries_max = random.between(10, 200);
  for (auto left = random.between(1, 3); left > 0; --left) {
    fault f{
        any_time(3'000, 18'000), any_time(10, 2'000), brief.at(random.below(brief.size())), {any_member()}};
    if (f.kind == fault_kind::set_members && !in_keyspace) {
      s.spares = 1;
      f.nodes = {node_id{1}, node_id{2}, node_id{3}};
      f.nodes[random.below(3)] = node_id{4};
    } else if (f.kind == fault_kind::set_members) {
      f.kind = fault_kind::set_shard_protocol;
      f.keyspace = "k";
    }
    if (f.kind == fault_kind::set_protocol || f.kind == fault_kind::set_shard_protocol)
      f.amount = random.below(all_protocols().size());
    s.faults.push_back(std::move(f));
  }
  std::ranges::stable_sort(s.faults, {}, &fault::at);
  return s;
}

}  // namespace quorate::testing
