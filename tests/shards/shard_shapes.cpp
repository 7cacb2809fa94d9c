// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/quiet_scenario.hpp"
#include "tests/shards/shard_mutants.hpp"

#include <utility>

namespace quorate::testing::shard_shapes {

namespace {

/// A short run in which a failure to converge is noticed early.
scenario brief(std::uint64_t seed, std::size_t observers, std::uint32_t shards, duration lasts) {
  auto s = quiet_scenario(seed, observers, shards, lasts);
  s.converge_within = 6s;
  s.shards.sleep_after = 300ms;
  s.shards.idle_for = 100ms;
  return s;
}

/// Alternates between `few` and `many` replicas, at random intervals up to `pause_max_ms`.
void resize(scenario& s, std::uint64_t few, std::uint64_t many, std::uint64_t pause_max_ms) {
  prng random{s.seed};
  auto shrinks = true;
  for (duration at = 900ms; at < s.faults_for;
       at += std::chrono::milliseconds(random.between(5, pause_max_ms)))
    add_fault(s, at, fault_kind::set_replicas, {1}, {}, std::exchange(shrinks, !shrinks) ? few : many);
}

}  // namespace

scenario lossy_traffic(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 2s);
  s.network.loss = 15;
  s.clients.think_max = 40ms;
  s.clients.reads = 40;
  s.clients.timeout_min = 20ms;
  s.clients.timeout_max = 400ms;
  s.subscribers = 1;
  return s;
}

scenario restarts(std::uint64_t seed) {
  auto s = brief(seed, 0, 2, 2s);
  s.clients.think_max = 50ms;
  add_fault(s, 1500ms, fault_kind::crash, {1, 2}, 100ms);
  return s;
}

scenario resizing(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 3s);
  s.network.loss = 10;
  s.sync_max = 20ms;
  resize(s, 1 + seed % 2, 3 + seed / 2 % 2, 500);
  return s;
}

scenario resizing_with_late_maps(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 4s);
  s.shards.map_delay_max = 1500ms;
  resize(s, 2, 4, 400);
  return s;
}

scenario resizing_with_crashes(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 3s);
  s.shards.crashes_in_moves = 60;
  resize(s, 2, 4, 700);
  return s;
}

scenario wandering_replica(std::uint64_t seed) {
  auto s = brief(seed, 2, 3, 3s);
  s.keyspaces[0].replicas = 1;
  add_fault(s, 1s, fault_kind::remove_node, {static_cast<std::uint32_t>(1 + seed % 3)});
  add_fault(s, 1s, fault_kind::join, {4});
  add_fault(s, 2s, fault_kind::join, {5});
  add_fault(s, 2500ms, fault_kind::set_replicas, {1}, {}, 3);
  return s;
}

scenario moves_by_snapshot(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 2500ms);
  s.log.entries_max = 2;
  s.timings.flush_every = 50ms;
  add_fault(s, 1500ms, fault_kind::join, {4});
  return s;
}

scenario moves_while_idle(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 4s);
  s.clients.operations_max = 3;
  s.keyspaces[0].replicas = 4;
  // This node sleeps through the whole move.
  add_fault(s, 2500ms, fault_kind::deaf, {static_cast<std::uint32_t>(1 + seed % 4)}, 900ms);
  add_fault(s, 2510ms, fault_kind::set_replicas, {1}, {}, 2 + seed / 4 % 2);
  return s;
}

scenario grows_while_idle(std::uint64_t seed) {
  auto s = brief(seed, 0, 2, 4s);
  s.clients.operations_max = 3;
  s.keyspaces[0].replicas = seed % 2 == 0 ? 1 : 2;
  s.network.loss = 20;
  add_fault(s, 3s, fault_kind::set_replicas, {1}, {}, 3);
  return s;
}

scenario dead_node(std::uint64_t seed) {
  auto s = brief(seed, 1, 1, 2s);
  add_fault(s, 1500ms, fault_kind::kill, {static_cast<std::uint32_t>(1 + seed % 4)});
  return s;
}

scenario dead_node_removed(std::uint64_t seed) {
  auto s = dead_node(seed);
  s.faults_for = 3s;
  add_fault(s, 2800ms, fault_kind::remove_node, {s.faults.front().nodes.front().value});
  return s;
}

scenario dropping(std::uint64_t seed) {
  auto s = brief(seed, 0, 2, 2s);
  add_fault(s, 1s, fault_kind::drop_keyspace, {1}, 10ms);
  return s;
}

/// Whatever does not wait for a sync happens long before it.
scenario shrinking_on_slow_disks(std::uint64_t seed) {
  auto s = brief(seed, 0, 2, 1500ms);
  s.sync_min = s.sync_max = 20ms;
  add_fault(s, 1s, fault_kind::set_replicas, {1}, {}, 1);
  return s;
}

/// A node crashes during the erasure, and finishes it at its next start, before group 0 has caught up with
/// the drop again.
scenario dropping_with_crashes(std::uint64_t seed) {
  auto s = brief(seed, 0, 1, 3500ms);
  s.network.delay_min = s.network.delay_max = 20ms;
  s.sync_max = 200us;
  s.shards.crashes_in_moves = 70;
  add_fault(s, 2s, fault_kind::drop_keyspace, {1});
  return s;
}

/// Each of four nodes has one of the four replicas, so one shard loses its majority. It is restored by 3 s.
scenario restoring(std::uint64_t seed) {
  auto s = brief(seed, 1, 2, 4s);
  s.keyspaces[0].replicas = 2;
  add_fault(s, 1200ms, fault_kind::restore_keyspace, {1}, 300ms);
  add_fault(s, 1500ms, fault_kind::crash, {4}, 1h);
  return s;
}

scenario revoking(std::uint64_t seed) {
  auto s = brief(seed, 1, 1, 4s);
  s.users = 3;
  s.clients.think_max = 60ms;
  s.shards.rules_valid_for = 200ms;
  s.shards.map_delay_max = 2s;
  return s;
}

}  // namespace quorate::testing::shard_shapes
