// SPDX-License-Identifier: BSD-3-Clause
// Group 0's record and shard map, changed by hand.
#pragma once

#include "actors/memory/memory_store.hpp"
#include "runtime/shards/map_commands.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::map_fixture {

using ids = std::vector<std::uint32_t>;

/// The node "nID", which has described itself.
inline wire::Member described_node(std::uint32_t id) {
  wire::Member node;
  node.set_id(id);
  node.set_name("n" + std::to_string(id));
  node.set_disk(100 + id);
  node.set_level(shards_level);
  node.add_protocols("mencius");
  node.add_protocols("raft");
  node.set_zone(node.name());
  node.add_machines("key_value");
  node.add_machines("services");
  node.set_holds_shards(true);
  return node;
}

inline wire::Member& add_observer(wire::Epoch& record, std::uint32_t id,
                                  wire::Observer::Purpose purpose = wire::Observer::PERMANENT) {
  auto& observer = *record.add_observers();
  observer.set_purpose(purpose);
  record.set_next_node(id + 1);
  return *observer.mutable_node() = described_node(id);
}

/// Up to three members; the other nodes are observers.
inline wire::Epoch record_of(std::uint32_t nodes) {
  wire::Epoch record;
  record.set_level(shards_level);
  record.set_protocol("mencius");
  record.set_lag_max(1'000);
  for (std::uint32_t id = 1; id <= nodes; ++id)
    if (id <= 3)
      *record.add_members() = described_node(id);
    else
      add_observer(record, id);
  record.set_next_node(nodes + 1);
  return record;
}

inline ids ids_in(const google::protobuf::RepeatedPtrField<wire::Member>& nodes) {
  ids out;
  for (const auto& node : nodes)
    out.push_back(node.id());
  return out;
}

inline shards::Command creation(const std::string& name, const std::vector<ids>& targets) {
  shards::Command command;
  auto& keyspace = *command.mutable_create()->mutable_keyspace();
  keyspace.set_name(name);
  keyspace.set_shards(static_cast<std::uint32_t>(targets.size()));
  keyspace.set_replicas(static_cast<std::uint32_t>(targets.at(0).size()));
  keyspace.set_machine("key_value");
  keyspace.set_protocol("mencius");
  for (const auto& target : targets)
    command.mutable_create()->add_targets()->mutable_ids()->Add(target.begin(), target.end());
  return command;
}

inline shards::Command moving(const shard_map& map, const shards::Shard& row, const ids& target) {
  shards::Command command;
  command.mutable_plan()->set_expect(map.version());
  auto& move = *command.mutable_plan()->add_moves();
  move.set_group(row.group());
  move.set_level(row.level());
  move.mutable_target()->Add(target.begin(), target.end());
  return command;
}

inline shards::Command unheard(const shard_map& map, const ids& nodes) {
  shards::Command command;
  command.mutable_plan()->set_expect(map.version());
  command.mutable_plan()->mutable_health()->mutable_unheard()->Add(nodes.begin(), nodes.end());
  return command;
}

/// Reports that the row's plan is finished, and that the shard has ended if it is being dropped.
inline shards::Command finishing(const shards::Shard& row) {
  shards::Command command;
  auto& report = *command.mutable_reports()->add_list();
  report.set_group(row.group());
  report.set_plan(row.plan());
  report.set_epoch(row.stable_epoch() + 1);
  report.set_ended(row.dropping());
  return command;
}

inline shards::Command dropping(const shard_map& map, const std::string& name, bool force) {
  shards::Command command;
  command.mutable_drop()->set_name(name);
  command.mutable_drop()->set_created(map.find(name)->settings.created());
  command.mutable_drop()->set_force(force);
  return command;
}

inline shards::Command draining(const shard_map& map, std::uint32_t node, bool force = false) {
  shards::Command command;
  command.mutable_drain()->set_expect(map.version());
  command.mutable_drain()->add_nodes(node);
  command.mutable_drain()->set_force(force);
  return command;
}

inline std::string dump(const shard_map& map) {
  auto out = map.head().SerializeAsString();
  for (const auto& [name, keyspace] : map.keyspaces()) {
    out += keyspace.settings.SerializeAsString();
    for (const auto& row : keyspace.shards)
      out += row->SerializeAsString() + (map.find(group_id{row->group()}) == row ? "" : "not indexed");
  }
  for (const auto& parent : map.parents())
    out += parent->SerializeAsString();
  return out + std::to_string(map.rows().size());
}

/// Executes commands, and checks after each that the store yields the same map.
struct stored_map {
  explicit stored_map(std::uint32_t nodes) : record(record_of(nodes)) {}

  map_result execute(std::string_view command) {
    store_batch writes;
    auto result = execute_map_command(*map, command, record, next, writes);
    CHECK(writes.empty() == !result.map);
    next = next.next();
    REQUIRE(!state.write(writes, next));
    if (result.map)
      map = result.map;
    CHECK(dump(loaded()) == dump(*map));
    return result;
  }
  errc run(const shards::Command& command) { return execute(command.SerializeAsString()).code; }
  [[nodiscard]] shard_map loaded() const { return std::get<shard_map>(shard_map::load(state)); }
  [[nodiscard]] shard_row row(const std::string& name, std::size_t shard = 0) const {
    REQUIRE(map->find(name) != nullptr);
    return map->find(name)->shards.at(shard);
  }

  wire::Epoch record;
  memory_store state;
  shared_map map = std::make_shared<const shard_map>();
  log_index next;
};

}  // namespace quorate::testing::map_fixture
