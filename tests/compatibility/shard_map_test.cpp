// SPDX-License-Identifier: BSD-3-Clause
// Random commands on the shard map, with forced recoveries, restores and claims from the lost lineage.
#include "actors/memory/memory_store.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/compatibility/draws.hpp"
#include "tests/compatibility/transcript.hpp"

#include <doctest/doctest.h>

#include <array>
#include <vector>

namespace quorate::testing {

namespace {

class map_workload {
public:
  map_workload(prng& random, transcript& run) : random_(random), run_(run) {
    record_.set_level(static_cast<std::uint32_t>(random_.between(shards_level, recorded_level)));
    record_.set_protocol("mencius");
    for (std::uint32_t id = 1; id <= node_count; ++id) {
      auto& node = id <= 3 ? *record_.add_members() : *record_.add_observers()->mutable_node();
      node.set_id(id);
      node.set_name("n" + std::to_string(id));
      node.set_disk(100 + id);
      node.set_level(record_.level());
      node.set_holds_shards(true);
    }
  }

  void step() {
    const auto draw = random_.below(100);
    if (draw < 4)
      backup_ = state_->view();
    else if (draw < 8)
      recover();
    else if (draw < 9)
      record_.set_level(std::min(record_.level() + 1, recorded_level));
    else
      execute(next_command());
  }

private:
  static constexpr std::uint32_t node_count = 5;

  void choose_nodes(google::protobuf::RepeatedField<std::uint32_t>& ids, std::uint32_t count) {
    const auto first = pick(random_, 0, node_count - 1);
    for (std::uint32_t i = 0; i < count; ++i)
      ids.Add(1 + (first + i) % node_count);
  }

  void choose_protocol(shards::Keyspace& settings) {
    settings.set_replicas(pick(random_, 1, 3));
    settings.set_protocol(random_.chance(50) ? "mencius" : "raft");
    settings.clear_options();
    if (random_.chance(20))
      settings.add_options()->set_name("option");
  }

  shards::Keyspace new_settings() {
    static constexpr std::array names{"a", "b", "c"};
    shards::Keyspace settings;
    settings.set_name(pick(random_, names));
    settings.set_shards(pick(random_, 1, 4));
    settings.set_machine(random_.chance(80) ? "key_value" : "services");
    choose_protocol(settings);
    return settings;
  }

  void create(shards::Command::Create& command) {
    const auto& settings = *command.mutable_keyspace() = new_settings();
    command.set_once(random_.chance(10));
    for (std::uint32_t shard = 0; shard < settings.shards(); ++shard)
      choose_nodes(*command.add_targets()->mutable_ids(), settings.replicas());
  }

  void plan(shards::Command::Plan& command, const shards::Shard& row) {
    command.set_expect(random_.chance(90) ? map_.version() : 0);
    if (random_.chance(20))
      command.mutable_health()->add_unheard(pick(random_, 1, node_count));
    if (random_.chance(15)) {
      auto& features = *command.add_features();
      features.set_keyspace(row.keyspace());
      features.add_entries("actor:counter");
      return;
    }
    auto& move = *command.add_moves();
    move.set_group(row.group());
    move.set_level(random_.chance(50) ? row.level() : record_.level());
    choose_nodes(*move.mutable_target(), pick(random_, 1, 3));
  }

  void report(shards::Report& command, const shards::Shard& row) {
    command.set_group(row.group());
    command.set_plan(random_.chance(85) ? row.plan() : row.stable_plan());
    command.set_epoch(row.stable_epoch() + 1);
    command.set_ended(random_.chance(row.dropping() ? 80 : 10));
  }

  /// As from a replica that has last seen `row`, in any lineage.
  void claim(shards::Claim& command, const shards::Shard& row) {
    *command.mutable_row() = row;
    command.set_plan(random_.chance(70) ? row.plan() : row.stable_plan());
    command.set_epoch(row.stable_epoch() + pick(random_, 0, 2));
    if (random_.chance(80))
      for (const auto& node : row.target())
        command.add_members(node.id());
    else
      choose_nodes(*command.mutable_members(), pick(random_, 1, 3));
  }

  void restore(shards::Command::Restore& command, const shards::Shard& row) {
    auto& backup = *command.mutable_keyspace();
    if (random_.chance(80)) {
      backup = map_.find(row.keyspace())->settings;
      command.set_shard(row.shard());
      command.set_replaces(random_.chance(80) ? row.group() : 0);
      command.set_was_lost(row.lost());
    } else {
      backup = new_settings();
      command.set_shard(pick(random_, 0, backup.shards() - 1));
    }
    command.set_node(pick(random_, 1, node_count));
    command.set_upload(random_.next() | 1);
    command.set_epoch(pick(random_, 1, 9));
    command.set_start(pick(random_, 1, 99));
    command.set_numbers_from(pick(random_, 0, 99));
  }

  void change_drains(shards::Command& command) {
    const auto node = pick(random_, 1, node_count);
    if (random_.chance(70))
      return command.mutable_undrain()->add_nodes(node);
    command.mutable_drain()->set_expect(map_.version());
    command.mutable_drain()->add_nodes(node);
    command.mutable_drain()->set_force(random_.chance(30));
  }

  shards::Command next_command() {
    shards::Command command;
    const auto draw = random_.below(100);
    if (draw < 10 || map_.rows().empty()) {
      create(*command.mutable_create());
      return command;
    }
    const auto& row = *pick(random_, map_.rows());
    const auto& settings = map_.find(row.keyspace())->settings;
    if (draw < 17) {
      choose_protocol(*command.mutable_change()->mutable_keyspace() = settings);
    } else if (draw < 23) {
      command.mutable_drop()->set_name(settings.name());
      command.mutable_drop()->set_created(settings.created());
      command.mutable_drop()->set_force(random_.chance(50));
    } else if (draw < 35) {
      plan(*command.mutable_plan(), row);
    } else if (draw < 55) {
      for (auto left = pick(random_, 1, 3); left > 0; --left)
        report(*command.mutable_reports()->add_list(), *pick(random_, map_.rows()));
    } else if (draw < 83) {
      for (auto left = pick(random_, 1, 2); left > 0; --left)
        claim(*command.mutable_reports()->add_list()->mutable_claim(), *pick(random_, seen_));
    } else if (draw < 95) {
      restore(*command.mutable_restore(), row);
    } else if (draw < 99) {
      change_drains(command);
    } else {
      command.mutable_survey();
    }
    return command;
  }

  void execute(const shards::Command& command) {
    store_batch writes;
    const auto bytes = command.SerializeAsString();
    const auto result = execute_map_command(map_, bytes, record_, next_, writes);
    run_.add("command " + std::to_string(command.what_case()), bytes);
    run_.add("code", static_cast<std::uint64_t>(result.code));
    run_.add("response", result.body);
    commit(writes);
    if (!result.map)
      return;
    map_ = *result.map;
    for (const auto& row : map_.rows())
      if (row->version() == map_.version())
        seen_.push_back(row);
  }

  void commit(const store_batch& writes) {
    run_.add(writes);
    next_ = next_.next();
    REQUIRE(!state_->write(writes, next_));
  }

  /// Starts a new lineage, from the present state or from the backup.
  void recover() {
    run_.add("recovery at level", record_.level());
    store_batch writes;
    if (backup_ && random_.chance(60)) {
      state_ = std::make_unique<memory_store>();
      backup_->scan("", "\xff", [&](std::string_view key, std::string_view value) {
        writes.put(std::string{key}, std::string{value});
        return true;
      });
    }
    record_.set_sessions_from(random_.next() >> 8);
    writes.put(std::string{store_keys::epoch}, record_.SerializeAsString());
    REQUIRE(!state_->write(writes, next_));
    writes.clear();
    lose_all_shards(std::get<shard_map>(shard_map::load(*state_)), record_, writes);
    commit(writes);
    map_ = std::get<shard_map>(shard_map::load(*state_));
  }

  prng& random_;
  transcript& run_;
  wire::Epoch record_;
  std::unique_ptr<memory_store> state_ = std::make_unique<memory_store>();
  std::shared_ptr<const store_view> backup_;
  shard_map map_;
  std::vector<shard_row> seen_;  ///< every version of every row
  log_index next_{1};
};

}  // namespace

TEST_CASE("commands on the shard map write what the last release wrote") {
  check_against_release("shard_map", 300, [](prng& random, transcript& run) {
    map_workload workload{random, run};
    for (int i = 0; i < 150; ++i)
      workload.step();
  });
}

}  // namespace quorate::testing
