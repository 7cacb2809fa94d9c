// SPDX-License-Identifier: BSD-3-Clause
// The commands of a split of the keyspace "users", and recoveries of group 0.
#pragma once

#include "runtime/shards/map_keys.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::split_fixture {

using namespace map_fixture;

inline const shards::Keyspace& users(const stored_map& m) {
  REQUIRE(m.map->find("users") != nullptr);
  return m.map->find("users")->settings;
}

inline shards::Command splitting(const stored_map& m, std::uint32_t count, bool force = false) {
  shards::Command command;
  auto& split = *command.mutable_split();
  split.set_name("users");
  split.set_created(users(m).created());
  split.set_shards(count);
  split.set_force(force);
  return command;
}

inline shards::Command doubling(const stored_map& m) {
  shards::Command command;
  command.mutable_doubling()->set_name("users");
  command.mutable_doubling()->set_created(users(m).created());
  command.mutable_doubling()->set_shards(users(m).shards());
  return command;
}

inline shards::Command removing_parents(const stored_map& m) {
  shards::Command command;
  auto& finish = *command.mutable_finish();
  for (const auto& parent : m.map->parents())
    finish.add_parents(parent->group());
  return command;
}

inline shards::Command reporting(const shards::Report& report) {
  shards::Command command;
  *command.mutable_reports()->add_list() = report;
  return command;
}

/// The rows of group 0's store that hold the map.
using map_backup = std::map<std::string, std::string>;

inline map_backup backup_of(const stored_map& m) {
  map_backup rows;
  m.state.scan(map_keys::all, map_keys::end, [&](std::string_view key, std::string_view value) {
    rows.emplace(key, value);
    return true;
  });
  return rows;
}

/// Begins a new history of group 0 from the backup.
inline void recover_from(stored_map& m, const map_backup& backup) {
  m.record.set_sessions_from(m.record.sessions_from() + 12'345);
  store_batch restored;
  for (const auto& [key, value] : backup_of(m))
    restored.erase(key);
  for (const auto& [key, value] : backup)
    restored.put(key, value);
  restored.put(std::string{map_keys::epoch}, m.record.SerializeAsString());
  REQUIRE(!m.state.write(restored, m.next));
  store_batch lost;
  lose_all_shards(m.loaded(), m.record, lost);
  REQUIRE(!m.state.write(lost, m.next));
  m.map = std::make_shared<const shard_map>(m.loaded());
}

}  // namespace quorate::testing::split_fixture
