// SPDX-License-Identifier: BSD-3-Clause
// The executor and the reader as group 0, which has the shard map, and as a shard.
#include "actors/shard_aware.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::executor_shards_test {

using namespace map_fixture;

namespace {

/// Answers with the sender's name, and records the features that are enabled.
class greeter final : public tally, public program_features {
public:
  void apply(log_index, std::span<const command_view> commands, machine_state&,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands)
      answers.push_back({errc::ok, "hello " + std::string{c.who.name}});
  }
  [[nodiscard]] feature_set features() const override { return {{"bank", 2}}; }
  void enable(const feature_set& common, machine_state&) const override { enabled = common; }
  [[nodiscard]] status check_enabled(const store_view&) const override { return {}; }
  [[nodiscard]] bool uses_features(const command_view&) const override { return false; }
  mutable feature_set enabled;
};

command change_of(const wire::Change& change) {
  command c;
  c.kind = command_kind::change_cluster;
  c.body = payload{change.SerializeAsString()};
  return c;
}

struct running_group {
  explicit running_group(const wire::Epoch& first,
                         std::unique_ptr<state_machine> own = std::make_unique<greeter>())
      : machine(std::move(own)), run(*machine, state, {}, first) {
    if (first.plan() != 0)
      run.run_as_shard();
    REQUIRE(!run.load());
    open();
  }
  void open() {
    session = session_id{byte_reader{apply({open_command(1)})[0].body.view()}.little<std::uint64_t>()};
  }
  std::vector<outcome> apply(const std::vector<command>& commands) {
    return run.apply(encode_commands(commands).view(), epoch_id{0}, cursor{run.point().next.value + 1});
  }
  command of(const shards::Command& change, principal who = {}) {
    auto c = count_command(session, number++, "", 0, change.SerializeAsString());
    c.kind = command_kind::shard_map;
    c.who = std::move(who);
    return c;
  }
  errc change_map(const shards::Command& change, principal who = {}) {
    return apply({of(change, std::move(who))})[0].code;
  }
  errc seat(const ids& members) {
    wire::Change change;
    change.set_kind(wire::Change::RECONFIGURE);
    change.set_expect(run.record().number());
    change.set_protocol("mencius");
    change.set_level(shards_level);
    for (const auto id : members)
      change.add_seats()->set_id(id);
    return apply({change_of(change)})[0].code;
  }
  errc change_node(wire::Change::Kind kind, const wire::Member& node) {
    wire::Change change;
    change.set_kind(kind);
    *change.mutable_node()->mutable_node() = node;
    return apply({change_of(change)})[0].code;
  }
  errc dismiss(std::uint32_t id) { return change_node(wire::Change::DISMISS, described_node(id)); }
  errc admit_new_disk(std::uint32_t id) {
    auto node = described_node(id);
    node.set_disk(900 + id);
    return change_node(wire::Change::ADMIT, node);
  }
  query_result read(bool about_keyspaces, bool shard) {
    lone_role<reader> r{std::make_shared<tally>(), std::make_shared<answer_budget>(), run.record().users(),
                        shard};
    query q{token{1}, true, payload{"x"}};
    q.about_keyspaces = about_keyspaces;
    r.on(node_id{1}, read_job{state.view(), run.point().next, {q}});
    return r.sent<query_results>().at(0).list.at(0);
  }
  [[nodiscard]] const shard_map& map() const { return *run.shards(); }

  std::unique_ptr<state_machine> machine;
  memory_store state;
  executor run;
  session_id session;
  std::uint64_t number = 0;
};

wire::Epoch first_epoch_of_shard(const shards::Command& create = creation("users", {{1, 2, 3}})) {
  stored_map m{3};
  REQUIRE(m.run(create) == errc::ok);
  return m.row("users")->first();
}

/// Has the row "prepared" while it is. The rows "refuse" and "throw" keep it from preparing.
class divisible_tally final : public tally, public shard_aware, public program_features {
public:
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    if (std::ranges::any_of(commands, [](const command_view& c) { return c.body == "throw"; }))
      throw std::runtime_error{"in apply"};
    tally::apply(index, commands, state, answers);
  }
  void run_in_shard(std::uint32_t) override {}
  [[nodiscard]] status prepare_split(machine_state& state) const override {
    state.put("prepared", "1");
    if (state.get("throw"))
      throw std::runtime_error{"a text of this build"};
    return state.get("refuse") ? status{failure{errc::precondition_failed, "row \xff"}} : std::nullopt;
  }
  [[nodiscard]] status check_clients_for_split(const store_view& state) const override {
    return state.get("old client") ? status{failure{errc::precondition_failed, "upgrade"}} : std::nullopt;
  }
  void cancel_split(machine_state& state) const override { state.erase("prepared"); }
  [[nodiscard]] feature_set features() const override { return {{"bank", 2}}; }
  void enable(const feature_set&, machine_state& state) const override {
    state.put("bank", state.get("prepared") ? "restricted" : "free");
  }
  [[nodiscard]] status check_enabled(const store_view&) const override { return {}; }
  [[nodiscard]] bool uses_features(const command_view&) const override { return false; }
};

command split_command(wire::Change::Kind kind, std::uint64_t step, std::uint32_t first_child = 0) {
  wire::Change change;
  change.set_kind(kind);
  change.set_plan(step);
  change.set_first_child(first_child);
  return change_of(change);
}

struct splitting_shard : running_group {
  explicit splitting_shard(std::unique_ptr<state_machine> own = std::make_unique<divisible_tally>(),
                           std::uint32_t level = shard_split_level)
      : running_group(first_epoch_at(level), std::move(own)) {}
  static wire::Epoch first_epoch_at(std::uint32_t level) {
    auto first = first_epoch_of_shard();
    first.set_level(level);
    return first;
  }
  command count(std::string key, std::string body = "+") {
    return count_command(session, number++, std::move(key), 0, std::move(body));
  }
  errc order(wire::Change::Kind kind, std::uint64_t step, std::uint32_t first_child = 0) {
    return apply({split_command(kind, step, first_child)})[0].code;
  }
  [[nodiscard]] const wire::Split& split() const { return run.record().split(); }
  [[nodiscard]] bool machine_is_prepared() const { return machine_view{state}.get("prepared").has_value(); }
  [[nodiscard]] std::map<std::string, std::string> rows_for_children() const {
    std::map<std::string, std::string> rows;
    for (const auto prefix :
         {store_keys::machine, store_keys::idempotent, store_keys::idempotent_order, store_keys::epoch})
      state.scan(prefix, store_keys::end_of(prefix), [&](std::string_view key, std::string_view value) {
        return rows.emplace(key, value).second;
      });
    return rows;
  }
};

}  // namespace

TEST_CASE("group 0 changes the shard map once for each command, and keeps it across a restart") {
  running_group g{record_of(3)};
  const auto empty = g.run.shards();
  const auto create = g.of(creation("users", {{1, 2, 3}}));
  const auto first = g.apply({create})[0];
  REQUIRE(first.code == errc::ok);
  CHECK(empty->keyspaces().empty());
  CHECK(byte_reader{first.body.view()}.little<std::uint64_t>() == g.map().version());
  CHECK(g.read(true, false).body.view().starts_with(first.body.view()));
  REQUIRE(g.change_map(dropping(g.map(), "users", true)) == errc::ok);
  CHECK(g.apply({create})[0].body == first.body);
  CHECK(g.map().keyspaces().empty());
  const auto before = g.run.shards();
  REQUIRE(!g.run.load());
  CHECK(g.run.shards() != before);
  CHECK(dump(g.map()) == dump(*before));
}

TEST_CASE("changing the shard map needs level 5 and, from a user, admin") {
  auto record = record_of(3);
  record.set_level(4);
  CHECK(running_group{record}.change_map(creation("users", {{1}})) == errc::not_spoken);
  record.set_level(5);
  record.set_users(true);
  running_group g{record};
  CHECK(g.change_map(creation("users", {{1}}), {"user/mallory"}) == errc::forbidden);
  CHECK(g.change_map(creation("users", {{1}}), *g.run.access()->recognize("user/admin")) == errc::ok);
  CHECK(g.change_map(unheard(g.map(), {2})) == errc::ok);
  CHECK(g.read(true, false).code == errc::ok);
}

TEST_CASE("a node with replicas is removed only after its drain") {
  running_group g{record_of(6)};
  REQUIRE(g.change_map(creation("users", {{1, 3, 4}})) == errc::ok);
  const auto row = [&] { return g.map().find("users")->shards[0]; };
  CHECK(g.dismiss(6) == errc::ok);
  CHECK(g.seat({1, 2}) == errc::bad_members);
  REQUIRE(g.change_map(draining(g.map(), 4)) == errc::ok);
  REQUIRE(g.change_map(moving(g.map(), *row(), {1, 3, 5})) == errc::ok);
  CHECK(g.dismiss(4) == errc::bad_members);
  REQUIRE(g.change_map(finishing(*row())) == errc::ok);
  CHECK(g.dismiss(4) == errc::ok);
  CHECK_FALSE(g.map().is_draining(node_id{4}));

  REQUIRE(g.change_map(unheard(g.map(), {5})) == errc::ok);
  CHECK(g.dismiss(5) == errc::bad_members);
  REQUIRE(g.change_map(draining(g.map(), 5, true)) == errc::ok);
  CHECK(g.dismiss(5) == errc::ok);
}

TEST_CASE("a lost disk can be replaced, but a second disk does not evict a live holder") {
  auto record = record_of(4);
  add_observer(record, 5, wire::Observer::STANDBY);
  running_group g{record};
  REQUIRE(g.change_map(creation("users", {{2, 3, 4}})) == errc::ok);
  CHECK(g.admit_new_disk(4) == errc::name_in_use);
  CHECK(g.seat({1, 3, 5}) == errc::bad_members);
  REQUIRE(g.change_map(unheard(g.map(), {2, 4})) == errc::ok);
  CHECK(g.admit_new_disk(4) == errc::ok);
  CHECK(g.seat({1, 3, 5}) == errc::ok);
  REQUIRE(g.admit_new_disk(3) == errc::ok);
  CHECK(g.seat({1, 5, 7}) == errc::ok);
}

TEST_CASE("after a forced recovery no node holds a shard, and no group ID of the lost history returns") {
  std::set<std::uint32_t> new_groups;
  for (const std::uint64_t lineage : {1U, 2U}) {
    running_group g{record_of(3)};
    REQUIRE(g.change_map(creation("users", {{1}})) == errc::ok);
    auto forced = forced_epoch(g.run.record(), described_node(1), g.run.point().next);
    forced.set_sessions_from(forced.sessions_from() + lineage);
    REQUIRE(!g.run.force(forced));
    g.open();
    CHECK(g.map().history() != 0);
    const auto row = g.map().find(group_id{1});
    CHECK(row->holders().empty());
    CHECK_FALSE(status_of(*g.map().find("users"), g.map(), forced).shards[0].available);
    CHECK(g.change_map(moving(g.map(), *row, {1})) == errc::epoch_changed);
    REQUIRE(g.change_map(creation("fresh", {{1}})) == errc::ok);
    new_groups.insert(g.map().find("fresh")->shards[0]->group());
    CHECK_FALSE(g.map().was_removed(group_id{1}));
    CHECK_FALSE(g.map().was_removed(group_id{2}));
    REQUIRE(g.change_map(dropping(g.map(), "users", true)) == errc::ok);
    CHECK(g.map().was_removed(group_id{1}));
  }
  CHECK(new_groups.size() == 2);
  CHECK(*new_groups.begin() > 1'000'000);
}

TEST_CASE("a shard keeps principals and checks session owners, but has no users and no map") {
  running_group g{first_epoch_of_shard()};
  auto c = count_command(g.session, 10, "x");
  c.who = {"user/alice"};
  CHECK(g.apply({c})[0].body.view() == "hello user/alice");
  c.who.direct = true;
  CHECK(g.apply({c})[0].code == errc::session_expired);
  CHECK(g.change_map(creation("inner", {{1}})) == errc::invalid_command);
  auto access = count_command(g.session, 11, "");
  access.kind = command_kind::access;
  CHECK(g.apply({access})[0].code == errc::invalid_command);
}

TEST_CASE("a shard executes nothing behind its end mark, but repeats earlier results") {
  running_group g{first_epoch_of_shard(), std::make_unique<tally>()};
  wire::Change end;
  end.set_kind(wire::Change::END);
  auto keyed = count_command(g.session, 0, "x");
  keyed.idempotency = "once";
  auto tick = count_command(no_session, 0, "x");
  tick.kind = command_kind::node;
  const auto out =
      g.apply({keyed, change_of(end), count_command(g.session, 1, "x"), keyed, tick, open_command(2)});
  CHECK(out[0].body.view() == "x=1");
  CHECK(out[3].body.view() == "x=1");
  for (const auto refused : {2U, 4U, 5U})
    CHECK(out[refused].code == errc::no_such_keyspace);
  CHECK(g.apply({keyed})[0].body.view() == "x=1");
  keyed.id.number = sequence{2};
  CHECK(g.apply({keyed})[0].body.view() == "x=1");
  CHECK(g.read(false, true).code == errc::no_such_keyspace);
  CHECK(g.read(false, false).body.view() == "1");
}

TEST_CASE("the steps of a split count only in ascending order, and a seal only for the prepared one") {
  splitting_shard g;
  CHECK(g.order(wire::Change::SEAL, 0, 20) == errc::epoch_changed);
  CHECK(g.order(wire::Change::PREPARE_SPLIT, 5) == errc::ok);
  CHECK(g.machine_is_prepared());
  CHECK(g.order(wire::Change::CANCEL_SPLIT, 5) == errc::epoch_changed);
  CHECK(g.order(wire::Change::CANCEL_SPLIT, 6) == errc::ok);
  CHECK(!g.machine_is_prepared());
  CHECK(g.order(wire::Change::PREPARE_SPLIT, 5) == errc::epoch_changed);
  CHECK(g.order(wire::Change::SEAL, 6, 20) == errc::epoch_changed);
  CHECK(g.order(wire::Change::PREPARE_SPLIT, 7) == errc::ok);
  CHECK(g.order(wire::Change::SEAL, 5, 20) == errc::epoch_changed);
  CHECK(g.order(wire::Change::SEAL, 7) == errc::invalid_command);
  CHECK(g.order(wire::Change::SEAL, 7, 20) == errc::ok);
  CHECK(g.run.record().ended());
  CHECK(g.split().first_child() == 20);
  CHECK(g.split().sealed_at() == g.run.point().next.value);
}

TEST_CASE("a shard does not split below the feature level, or after a drop") {
  splitting_shard old{std::make_unique<divisible_tally>(), shard_split_level - 1};
  CHECK(old.order(wire::Change::PREPARE_SPLIT, 5) == errc::invalid_command);
  splitting_shard dropped;
  REQUIRE(dropped.order(wire::Change::PREPARE_SPLIT, 5) == errc::ok);
  REQUIRE(dropped.order(wire::Change::END, 0) == errc::ok);
  CHECK(dropped.order(wire::Change::SEAL, 5, 20) == errc::no_such_keyspace);
}

TEST_CASE("a machine that refuses a split sees the batch's earlier commands, and stays unprepared") {
  splitting_shard g;
  REQUIRE(g.order(wire::Change::PREPARE_SPLIT, 5) == errc::ok);
  SUBCASE("by a failure") {
    g.apply({g.count("refuse"), split_command(wire::Change::PREPARE_SPLIT, 6)});
    CHECK(g.split().refusal() == "row ?");
  }
  SUBCASE("by an exception") {
    g.apply({g.count("throw"), split_command(wire::Change::PREPARE_SPLIT, 6)});
    CHECK(g.split().refusal() == "its state machine threw an exception in prepare_split");
  }
  REQUIRE(!g.run.load());
  CHECK(g.split().step() == 6);
  CHECK(!g.split().prepared());
  CHECK(!g.machine_is_prepared());
}

TEST_CASE("only a forced split overrides a client that it would stop") {
  splitting_shard g;
  g.apply({g.count("old client"), split_command(wire::Change::PREPARE_SPLIT, 5)});
  CHECK(g.split().refusal() == "upgrade");
  wire::Change forced;
  forced.set_kind(wire::Change::PREPARE_SPLIT);
  forced.set_plan(6);
  forced.set_force_split(true);
  g.apply({change_of(forced)});
  CHECK(g.split().prepared());
}

TEST_CASE("a machine without the hooks refuses a split") {
  splitting_shard g{std::make_unique<tally>()};
  REQUIRE(g.order(wire::Change::PREPARE_SPLIT, 5) == errc::ok);
  CHECK(!g.split().prepared());
  CHECK(g.split().refusal().find("check_split") != std::string::npos);
}

TEST_CASE("a later exception in the batch does not undo the preparation of a split") {
  splitting_shard g;
  const auto out =
      g.apply({split_command(wire::Change::PREPARE_SPLIT, 5), g.count("x", "throw"), g.count("x")});
  CHECK(out[1].code == errc::invalid_command);
  CHECK(out[2].body.view() == "x=1");
  CHECK(g.machine_is_prepared());
}

TEST_CASE("features that are enabled in the batch of a split's step see that step") {
  auto create = creation("users", {{1, 2, 3}});
  create.mutable_create()->mutable_keyspace()->add_features(feature_entries(divisible_tally{}).at(0));
  auto first = first_epoch_of_shard(create);
  first.set_level(shard_split_level);
  running_group g{first, std::make_unique<divisible_tally>()};
  g.apply({split_command(wire::Change::PREPARE_SPLIT, 5)});
  CHECK(machine_view{g.state}.get("bank") == "restricted");
  g.apply({split_command(wire::Change::CANCEL_SPLIT, 6)});
  CHECK(machine_view{g.state}.get("bank") == "free");
}

TEST_CASE("a sealed shard answers repeats, and changes nothing that its children inherit") {
  splitting_shard g;
  REQUIRE(g.order(wire::Change::PREPARE_SPLIT, 5) == errc::ok);
  auto before = g.count("x");
  before.idempotency = "before";
  auto after = g.count("x");
  after.idempotency = "after";
  const auto out = g.apply({before, split_command(wire::Change::SEAL, 5, 20), after});
  CHECK(out[0].body.view() == "x=1");
  CHECK(out[2].code == errc::no_such_keyspace);

  const auto sealed = g.rows_for_children();
  auto tick = count_command(no_session, 0, "x");
  tick.kind = command_kind::node;
  CHECK(g.apply({before, tick, g.count("y")})[0].body.view() == "x=1");
  for (const auto kind : {wire::Change::RECONFIGURE, wire::Change::END, wire::Change::PREPARE_SPLIT,
                          wire::Change::CANCEL_SPLIT, wire::Change::SEAL})
    CHECK(g.order(kind, kind == wire::Change::SEAL ? 5 : 99, 30) == errc::no_such_keyspace);
  CHECK(g.rows_for_children() == sealed);
  CHECK(g.read(false, true).code == errc::no_such_keyspace);
}

TEST_CASE("a shard enables the program features of its keyspace") {
  auto create = creation("users", {{1, 2, 3}});
  create.mutable_create()->mutable_keyspace()->add_features(feature_entries(greeter{}).at(0));
  auto inner = std::make_unique<greeter>();
  const auto& machine = *inner;
  const running_group g{first_epoch_of_shard(create), make_scoped_machine(std::move(inner), 0, 1)};
  CHECK(machine.enabled == machine.features());
}

}  // namespace quorate::testing::executor_shards_test
