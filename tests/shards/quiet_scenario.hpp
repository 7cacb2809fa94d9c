// SPDX-License-Identifier: BSD-3-Clause
// The starting point of directed scenarios with keyspaces.
#pragma once

#include "tests/harness/core/scenario.hpp"

namespace quorate::testing {

/// Three members, `observers` non-voting nodes and one keyspace "k" with three replicas, on a network without faults. Each
/// node's client sends about ten requests a second for `lasts`, none of them to group 0.
[[nodiscard]] inline scenario quiet_scenario(std::uint64_t seed, std::size_t observers, std::uint32_t shards,
                                             duration lasts) {
  scenario s;
  s.seed = seed;
  s.observers = observers;
  s.faults_for = lasts;
  s.settle = 100ms;
  s.machine = "key_value";
  s.clients.operations_max = 1'000;
  s.clients.think_max = 200ms;
  s.clients.timeout_min = s.clients.timeout_max = 3s;
  s.shards.group_0_calls = 0;
  auto& keyspace = s.keyspaces.emplace_back();
  keyspace.name = "k";
  keyspace.shards = shards;
  keyspace.replicas = 3;
  keyspace.machine = "key_value";
  return s;
}

/// Adds a fault for the nodes at these places, or for the keyspace "k". \pre `at` is not before the last fault
inline void add_fault(scenario& s, duration at, fault_kind kind, const std::vector<std::uint32_t>& places,
                      duration lasts = {}, std::uint64_t amount = 0) {
  auto& added = s.faults.emplace_back(fault{at, lasts, kind, {}, amount, "k"});
  for (const auto place : places)
    added.nodes.emplace_back(place);
}

}  // namespace quorate::testing
