// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_division.hpp"

#include "actors/machine_wrapper.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/embed/memory_shard_stores.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/shards/pruning_machine.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::shard_division_test {

namespace {

/// Stores each command as a row, and responds with the number of rows.
class name_set : public state_machine {
public:
  [[nodiscard]] std::string_view name() const override { return "names"; }
  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    for (const auto& command : commands) {
      state.put("n" + std::string{command.body}, "");
      answers.push_back({errc::ok, std::to_string(names(state).size())});
    }
  }
  [[nodiscard]] machine_answer query(std::string_view, const store_view&) const override { return {}; }

  static std::vector<std::string> names(const store_view& state) {
    std::vector<std::string> all;
    state.scan("n", "o", [&](std::string_view key, std::string_view) {
      all.emplace_back(key.substr(1));
      return true;
    });
    return all;
  }
};

/// Erases one foreign name in each step.
class divisible_set final : public name_set, public shard_aware {
public:
  void set_shard(std::string_view, std::uint32_t shard) override { shard_ = shard; }
  void run_in_shard(std::uint32_t shards) override { shards_ = shards; }
  [[nodiscard]] status check_split(const store_view& state) const override {
    if (state.get("nthrow"))
      throw std::runtime_error{"unreadable"};
    return {};
  }
  void inherit(machine_state& state, std::uint32_t) const override { state.put("p", ""); }
  [[nodiscard]] bool needs_pruning(const store_view& state) const override {
    return state.get("p").has_value();
  }
  void prune(machine_state& state) const override {
    for (const auto& one : names(state))
      if (shard_of(one, shards_) != shard_)
        return state.erase("n" + one);
    state.erase("p");
  }

private:
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 1;
};

template <class Machine>
std::unique_ptr<state_machine> make() {
  return std::make_unique<Machine>();
}

std::unique_ptr<state_machine> make_services() {
  services::list machines;
  machines.emplace(64, make<divisible_set>());
  machines.emplace(65, make<name_set>());
  return std::make_unique<services>(std::move(machines));
}

void add_rows(memory_store& state, const std::vector<std::string>& keys) {
  store_batch rows;
  for (const auto& key : keys)
    rows.put(std::string{store_keys::machine} + key, "");
  REQUIRE(!state.write(rows, log_index{1}));
}

std::string refusal(const machine_factory& machine, const std::vector<std::string>& keys) {
  memory_store state;
  add_rows(state, keys);
  const auto result = divide_shard(machine, state, 1, {"k", 0, 2});
  return std::holds_alternative<failure>(result) ? std::get<failure>(result).message : "";
}

shards::Shard child_row(std::uint32_t group, std::uint32_t shard) {
  shards::Shard row;
  row.set_keyspace("k");
  row.set_group(group);
  row.set_parent(3);
  row.set_shard(shard);
  row.set_shards(2);
  return row;
}

wire::Epoch sealed_record() {
  wire::Epoch record;
  record.set_number(5);
  record.set_plan(9);
  record.set_level(shard_split_level);
  record.add_members()->set_id(2);
  record.set_ended(true);
  record.mutable_split()->set_first_child(10);
  record.mutable_split()->set_sealed_at(40);
  return record;
}

/// A node whose group 3 was sealed at index 40, and has gone on to `next`.
struct sealed_node {
  explicit sealed_node(std::uint64_t next) {
    shards::Shard row;
    row.set_group(3);
    parent = std::get<0>(stores.open(row));
    store_batch rows;
    rows.put("mna", "");
    rows.put("ikey", "first outcome");
    rows.put(std::string{store_keys::epoch}, sealed_record().SerializeAsString());
    rows.put(std::string{store_keys::applied},
             encode(applied_point{log_index{next}, epoch_id{5}, cursor{next}, next}));
    for (const auto prefix : {store_keys::session, store_keys::outcome})
      rows.put(store_keys::of(prefix, next), "");
    rows.put(std::string{store_keys::cut}, std::to_string(next));
    REQUIRE(!parent->write(rows, log_index{next}));
  }
  shard_stores::opened clone(const shards::Shard& child) {
    return stores.clone(
        child, [&](const store_view& rows) { return state_of_child(make<divisible_set>, rows, child); });
  }
  std::map<std::string, std::string> rows_of(const shards::Shard& child) {
    std::map<std::string, std::string> all;
    std::get<0>(clone(child))->scan({}, {}, [&](auto key, auto value) {
      return all.emplace(key, value).second;
    });
    return all;
  }

  memory_shard_stores stores;
  std::shared_ptr<store> parent;
};

}  // namespace

TEST_CASE("a child's state is the same at whichever index after the seal it is cloned") {
  const auto child = child_row(11, 1);
  const auto rows = sealed_node{40}.rows_of(child);
  CHECK((rows == sealed_node{47}.rows_of(child)));
  std::string keys;
  for (const auto& [key, value] : rows)
    keys += key + " ";
  CHECK(keys == "a e f ikey mna mp ");
  CHECK(decode_applied_point(rows.at("a")).value_or(applied_point{}).next == log_index{40});
  wire::Epoch first;
  REQUIRE(first.ParseFromString(rows.at("e")));
  CHECK(first.number() == first_epoch_of_child);
  CHECK(first.start() == 40);
  CHECK(first.plan() == 9);
  CHECK(first.members_size() == 1);
  CHECK(!first.ended());
  CHECK(!first.has_split());
  wire::Epoch sibling;
  REQUIRE(sibling.ParseFromString(sealed_node{40}.rows_of(child_row(10, 0)).at("e")));
  CHECK(sibling.sessions_from() != first.sessions_from());
}

TEST_CASE("only a state that is sealed for a child is cloned, and only once") {
  sealed_node node{40};
  CHECK(std::holds_alternative<failure>(node.clone(child_row(12, 0))));
  CHECK(std::holds_alternative<failure>(node.clone(child_row(10, 1))));
  store_batch later;
  later.put("mnb", "");
  REQUIRE(!std::get<0>(node.clone(child_row(10, 0)))->write(later, log_index{41}));
  REQUIRE(!node.parent->write(state_restore::dropping(*node.parent, log_index{40}, sealed_record()),
                              log_index{40}));
  CHECK(node.rows_of(child_row(10, 0)).contains("mnb"));
  CHECK(std::holds_alternative<failure>(node.clone(child_row(11, 1))));
}

TEST_CASE("a key's shard descends from its shard among fewer") {
  for (const auto earlier : {1U, 3U, 12U, 127U})
    for (auto shards = earlier; shards <= 1'024; shards *= 2)
      for (int i = 0; i < 200; ++i) {
        const auto key = "key" + std::to_string(i);
        REQUIRE(ancestor_shard(shard_of(key, shards), shards, earlier) == shard_of(key, earlier));
      }
  for (const auto shards : {0U, 6U, 18U, 36U})
    CHECK_FALSE(descends_from(shards, 12));
  CHECK_FALSE(descends_from(4, 0));
}

TEST_CASE("a machine or a service with rows is divided only if it says how") {
  CHECK(refusal(make<name_set>, {}).find("check_split") != std::string::npos);
  CHECK(refusal(make<divisible_set>, {"na"}) == "");
  CHECK(refusal(make<divisible_set>, {"nthrow"}).ends_with("unreadable"));
  CHECK(refusal(make_services, {"@na"}) == "");
  CHECK(refusal(make_services, {"@na", "Ana"}).find("service 65") != std::string::npos);
}

TEST_CASE("a divided shard prunes through its log, in the order of its commands") {
  memory_store stored;
  std::vector<std::string> keys;
  std::size_t own = 0;
  for (int i = 0; i < 20; ++i) {
    keys.push_back("@nk" + std::to_string(i));
    own += shard_of(keys.back().substr(2), 4) == 1 ? 1U : 0U;
  }
  add_rows(stored, keys);
  REQUIRE(!stored.write(std::get<store_batch>(divide_shard(make_services, stored, 1, {"k", 1, 4})),
                        log_index{2}));

  machine_wrapper machine{make_pruning_machine(make_services())};
  machine.set_shard("k", 1);
  machine.run_in_shard(4);
  const machine_view rows{stored};
  batch_state state{&rows};
  const auto clock = machine.clocks(state).back();
  REQUIRE(clock.unfinished);
  CHECK_FALSE(machine.clock_horizon(clock.service, state));
  CHECK_FALSE(machine.awaits_conversion(clock.service, state, shard_split_level));
  const auto body = machine.move_clock(clock, 0, node_id{1});
  const command_view prune{{}, 0, command_kind::node, {}, body};
  const command_view from_client{{}, 0, command_kind::machine, {}, body};
  const auto own_name = "@" + std::ranges::find_if(keys, [](const std::string& key) {
                                return shard_of(key.substr(2), 4) == 1;
                              })->substr(2);
  const command_view count{{}, 0, command_kind::machine, {}, own_name};
  const auto run = [&](const std::vector<command_view>& commands) {
    std::vector<machine_answer> answers;
    machine.apply(log_index{3}, commands, state, answers);
    REQUIRE(answers.size() == commands.size());
    return answers;
  };

  const auto first = run({count, prune, count, prune, prune, from_client, count});
  CHECK(first[0].body == "20");
  CHECK(first[2].body == "19");
  CHECK(first[5].code == errc::invalid_command);
  CHECK(first[6].body == "17");
  run(std::vector(keys.size(), prune));
  CHECK(run({count})[0].body == std::to_string(own));
  CHECK_FALSE(machine.clocks(state).back().unfinished);
}

}  // namespace quorate::testing::shard_division_test
