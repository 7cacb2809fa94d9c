// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/caf/replica_comparison.hpp"

#include "runtime/replica/executor.hpp"
#include "runtime/state/store_keys.hpp"

#include <caf/scheduled_actor.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <array>

namespace quorate::testing {

namespace {

bool is_part_of_node(std::string_view actor_name) {
  constexpr std::array<std::string_view, 6> names{"role", "journal", "row_reader",
                                                  "node", "gateway", "client_service"};
  return std::ranges::count(names, actor_name) > 0;
}

struct replica_state_hash {
  node_id node;
  group_id group;
  std::string group_name;
  applied_point point;
};

std::vector<replica_state_hash> state_hashes_of(const local_cluster& cluster, node_id node) {
  std::vector<replica_state_hash> hashes;
  const auto add = [&](group_id group, std::string name, const store& state) {
    if (const auto point = decode_applied_point(state.get(store_keys::applied).value_or("")))
      hashes.push_back({node, group, std::move(name), *point});
  };
  add({}, "group 0", cluster.state(node));
  for (const auto& [group, replica] : cluster.shard_figures(node).replicas)
    if (const auto state = cluster.shard_state(node, group))
      add(group, "shard " + std::to_string(replica.shard) + " of the keyspace " + replica.keyspace, *state);
  return hashes;
}

}  // namespace

void run_only_nodes(caf::actor_system& system, const std::set<caf::actor_id>& links, duration time) {
  constexpr duration time_step = std::chrono::milliseconds{1};
  // On a single node, actors can message each other for ever without a delay.
  constexpr int jobs_per_step_max = 1'000;
  auto& coordinator = dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler());
  auto& jobs = coordinator.jobs;
  const auto is_of_nodes = [&](caf::resumable* job) {
    const auto* actor = dynamic_cast<caf::scheduled_actor*>(job);
    return actor != nullptr && (links.contains(actor->id()) || is_part_of_node(actor->name()));
  };
  const std::set<caf::resumable*> woken_before{jobs.begin(), jobs.end()};
  std::vector<caf::resumable*> held;
  for (duration passed{}; passed < time; passed += time_step) {
    for (auto count = 0; count < jobs_per_step_max && !jobs.empty(); ++count) {
      if (is_of_nodes(jobs.front())) {
        coordinator.try_run_once();
      } else {
        held.push_back(jobs.front());
        jobs.pop_front();
      }
    }
    coordinator.advance_time(time_step);
  }
  jobs.insert(jobs.end(), held.begin(), held.end());
  for (auto* job : std::vector<caf::resumable*>{jobs.begin(), jobs.end()})
    if (auto* actor = dynamic_cast<caf::scheduled_actor*>(job);
        actor != nullptr && !is_of_nodes(job) && !woken_before.contains(job) &&
        !std::string_view{actor->name()}.starts_with("quorate."))
      caf::anon_send<caf::message_priority::high>(caf::actor_cast<caf::actor>(actor),
                                                  caf::exit_msg{{}, caf::exit_reason::kill});
}

std::string differing_replicas(const local_cluster& cluster) {
  std::map<std::pair<group_id, log_index>, replica_state_hash> first_seen;
  for (const auto node : cluster.nodes()) {
    if (!cluster.host_of(node))
      continue;
    for (const auto& own : state_hashes_of(cluster, node)) {
      const auto& first = first_seen.try_emplace({own.group, own.point.next}, own).first->second;
      if (first.point.state_hash != own.point.state_hash)
        return "The nodes " + std::to_string(first.node.value) + " and " + std::to_string(node.value) +
               " have different states in " + own.group_name + " at index " +
               std::to_string(own.point.next.value);
    }
  }
  return {};
}

}  // namespace quorate::testing
