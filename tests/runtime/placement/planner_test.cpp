// SPDX-License-Identifier: BSD-3-Clause
#include "actors/protobuf_versions.hpp"
#include "runtime/placement/planner.hpp"

#include "runtime/shards/keyspace_status.hpp"
#include "tests/runtime/placement/planner_fixture.hpp"

namespace quorate::testing::planner_test {

using namespace planner_fixture;

namespace {

/// The keyspace "k" on n4 to n6, whose programs report sizes. Only n7 can take further replicas, and it has 1,000 bytes
/// for them. It is unheard at first.
struct measured_cluster : planner_cluster {
  measured_cluster(std::uint32_t shards, std::uint32_t replicas) : planner_cluster(7) {
    for (auto& member : *record.mutable_members())
      member.set_level(6);
    for (auto& observer : *record.mutable_observers())
      observer.mutable_node()->set_level(6);
    adjust_view = [this](shard_view& view) {
      for (const std::uint32_t id : {1, 2, 3})
        view.reports[node_id{id}] = std::make_shared<const node_report>(node_report{{}, {0, 0}});
      view.reports[node_id{7}] = std::make_shared<const node_report>(node_report{{}, {1'000, 10}});
      for (const auto& [id, one] : reports)
        view.reports[node_id{id}] = std::make_shared<const node_report>(one);
    };
    dead = {7};
    for (const std::uint32_t id : {4, 5, 6})
      reports[id] = {{}, {1'000'000, 10}};
    publish();
    REQUIRE(put("k", shards, replicas).code == errc::ok);
    finish_moves();
  }

  /// Lets the node report all its replicas like this. A size of 0 has not been measured.
  void report(std::uint32_t id, replica_state state, std::uint64_t bytes) {
    for (const auto& one : map->held_by(node_id{id}))
      reports[id].replicas[group_id{one->group()}] = {state, {}, {}, {bytes}};
  }
  /// The number of replicas that are planned for n7 after a moment in which these nodes are unheard.
  std::size_t copies_without(std::set<std::uint32_t> unheard) {
    dead = std::move(unheard);
    publish();
    pass(100ms);
    return targets_on(7);
  }

  std::map<std::uint32_t, node_report> reports;
};

/// One shard moves from n6 to n7. The map still has the old members.
struct moving_cluster : measured_cluster {
  explicit moving_cluster(std::uint32_t shards = 1) : measured_cluster(shards, 3) {
    adjust_view = [this, adjust = adjust_view](shard_view& view) {
      adjust(view);
      for (const auto id : full)
        view.health[node_id{id}].disk = disk_level::full;
    };
    for (const std::uint32_t id : {4, 5, 6})
      report(id, replica_state::serving, 100);
    // It sheds one replica.
    reports[6].room = {0, 10, 50};
    full = {6};
    REQUIRE(copies_without({}) == 1);
    moved = map->held_by(node_id{7}).at(0);
  }

  void report_new_members() {
    auto& replica = reports[4].replicas[group_id{moved->group()}];
    replica.epoch = epoch_id{moved->stable_epoch() + 1};
    replica.members = {node_id{4}, node_id{5}, node_id{7}};
  }

  std::set<std::uint32_t> full;
  shard_row moved;
};

}  // namespace

TEST_CASE("a planner without keyspaces does nothing") {
  planner_cluster c{4};
  CHECK(c.is_idle());
  CHECK(c.requests.empty());
  c.majority = false;
  CHECK(c.drain("n4").code == errc::ok);
}

TEST_CASE("creating a keyspace fills in the defaults, is idempotent, and leaves nothing to plan") {
  planner_cluster c{6};
  REQUIRE(c.put("users").code == errc::ok);
  CHECK(c.now <= 10ms);
  const auto settings = c.map->find("users")->settings;
  CHECK(settings.shards() == 12);
  CHECK(settings.machine() == "key_value");
  CHECK(fields_text(settings.options(0)) == R"(name: "window" value: "2")");
  CHECK(c.targets_on(6) == 6);
  CHECK(c.put("users", 12, 3, "Key-Value", "Mencius").code == errc::ok);
  c.pass(10s);
  CHECK(c.map->version() == 1);
  CHECK(c.is_idle());
}

TEST_CASE("a shard is not copied before one of its members has reported its size") {
  planner_cluster c{4};
  c.dead = {1};
  c.via = 2;
  c.publish();
  REQUIRE(c.put("k", 4).code == errc::ok);
  c.finish_moves();
  for (auto& member : *c.record.mutable_members())
    member.set_level(6);
  // n1 returns and proposes the plans.
  c.dead.clear();
  std::optional<std::uint64_t> size;
  c.adjust_view = [&](shard_view& view) {
    view.reports[node_id{1}] = std::make_shared<const node_report>(node_report{{}, {1'000, 10}});
    if (!size)
      return;
    node_report report{{}, {1'000'000, 10}};
    for (const auto& row : c.map->rows())
      report.replicas[group_id{row->group()}] = {replica_state::serving, {}, {}, {*size}};
    view.reports[node_id{2}] = std::make_shared<const node_report>(std::move(report));
  };
  const auto copies_with = [&](std::optional<std::uint64_t> reported) {
    size = reported;
    c.publish();
    c.pass(1s);
    return c.targets_on(1);
  };
  CHECK(copies_with(std::nullopt) == 0);
  CHECK(copies_with(5'000) == 0);
  CHECK(copies_with(100) > 0);
}

TEST_CASE("the repair of a shard waits for its size, and begins as soon as one member reports it") {
  measured_cluster c{1, 3};
  std::set<std::uint32_t> unheard{6};
  SUBCASE("all members are unheard") {
    unheard = {4, 5, 6};
  }
  SUBCASE("all members are unheard, and were small when they last reported") {
    c.report(4, replica_state::serving, 100);
    unheard = {4, 5, 6};
  }
  SUBCASE("the members have restarted, and their reports are empty") {
    c.reports[4] = c.reports[5] = {};
  }
  for (const auto state : {replica_state::starting, replica_state::serving, replica_state::stopped})
    SUBCASE(("the members are " + std::string{to_string(state)} + " without a size").c_str()) {
      c.report(4, state, 0);
      c.report(5, state, 0);
    }
  REQUIRE(c.drain("n6", true).code == errc::ok);
  CHECK(c.copies_without(unheard) == 0);
  c.report(4, replica_state::starting, 5'000);
  CHECK(c.copies_without({6}) == 0);
  c.report(4, replica_state::starting, 100);
  CHECK(c.copies_without({6}) == 1);
}

TEST_CASE("a shard is repaired without a size if none will be reported, or if the destination has no limit") {
  measured_cluster c{1, 3};
  SUBCASE("the members that are left run an older program") {
    for (auto& observer : *c.record.mutable_observers())
      if (const auto id = observer.node().id(); id == 4 || id == 5) {
        observer.mutable_node()->set_level(5);
        c.reports.erase(id);
      }
  }
  SUBCASE("the members that are left have no disks") {
    c.reports[4].room.free_bytes = c.reports[5].room.free_bytes = std::nullopt;
  }
  SUBCASE("the destination has no disk") {
    c.reports[7] = {{}, {std::nullopt, 10}};
  }
  REQUIRE(c.drain("n6", true).code == errc::ok);
  CHECK(c.copies_without({6}) == 1);
}

TEST_CASE("a copy of unknown size goes on, and takes as much room as the largest shard of its keyspace") {
  measured_cluster c{3, 1};
  const auto copied = c.map->held_by(node_id{6}).at(0);
  c.dead.clear();
  c.publish();
  REQUIRE(c.run(moving(*c.map, *copied, {7})) == errc::ok);
  // n4 must give up its replica, and n5 and n6 have no room for it.
  c.reports[4].room.replicas_max = 0;
  c.reports[5].room.free_bytes = c.reports[6].room.free_bytes = 0;
  c.report(4, replica_state::serving, 500);
  CHECK(c.copies_without({6}) == 1);
  CHECK(is_target(*c.map->find(group_id{copied->group()}), node_id{7}));
  c.report(4, replica_state::serving, 400);
  CHECK(c.copies_without({6}) == 2);
}

TEST_CASE("a paused replica is not erased because the others' sizes are out of date") {
  planner_cluster c{3};
  REQUIRE(c.put("k", 1).code == errc::ok);
  c.finish_moves();
  const auto report_others = [&](std::uint64_t bytes) {
    c.adjust_view = [bytes, group = group_id{c.row("k")->group()}](shard_view& view) {
      view.health[node_id{1}].disk = disk_level::full;
      view.reports[node_id{1}] = std::make_shared<const node_report>(
          node_report{{{group, {replica_state::stopped, {}, {}, {1'000}}}}, {0, 10, 100}});
      for (const std::uint32_t id : {2, 3})
        view.reports[node_id{id}] = std::make_shared<const node_report>(
            node_report{{{group, {replica_state::serving, {}, {}, {bytes}}}}, {1'000'000, 10}});
    };
    c.publish();
  };
  report_others(100);
  c.pass(5s);
  CHECK(c.targets_on(1) == 1);
  SUBCASE("their sizes catch up") {
    report_others(1'100);
    c.pass(60s);
    CHECK(c.targets_on(1) == 1);
  }
  SUBCASE("the shard has shrunk") {
    c.pass(15s);
    CHECK(c.targets_on(1) == 0);
  }
}

TEST_CASE("a wrong request for a keyspace is refused with its cause") {
  planner_cluster c{3};
  REQUIRE(c.put("users", 4).code == errc::ok);
  CHECK(fails(c.put("Us ers"), errc::invalid_command, "not a valid keyspace name"));
  CHECK(fails(c.put("k", 1'025), errc::invalid_command, "from 1 to 1024"));
  CHECK(fails(c.put("k", 1, 10), errc::invalid_command, "from 1 to 9"));
  CHECK(fails(c.put("k", 1, 1, "bank"), errc::invalid_command, "known: key_value, services"));
  CHECK(fails(c.put("k", 1, 1, "", "zab"), errc::invalid_command, "known: mencius, raft"));
  CHECK(fails(c.put("k", 1, 4), errc::too_few_nodes, "needs 4 nodes for its replicas, but has 3"));
  CHECK(fails(c.put("k", 253), errc::too_few_nodes, "at most 256"));
  CHECK(fails(c.put("users", 0, 4), errc::too_few_nodes, "add nodes"));
  CHECK(fails(c.put("users", 5), errc::keyspace_exists, "4 shards"));
  CHECK(fails(c.put("users", 0, 0, "services"), errc::keyspace_exists, "key_value"));
  CHECK(fails(c.drop("k"), errc::no_such_keyspace, "\"k\""));
  CHECK(c.now < 1s);
  c.majority = false;
  CHECK(c.put("k").code == errc::no_quorum);
  c.majority = true;
  c.record.set_level(4);
  c.publish();
  CHECK(fails(c.put("k"), errc::not_spoken, "level 5"));
  CHECK(c.map->version() == 1);
}

TEST_CASE("a non-voting node places a keyspace only on nodes that the members hear") {
  planner_cluster c{5};
  c.dead = {4};
  c.via = 5;
  c.publish();
  REQUIRE(c.put("users").code == errc::ok);
  CHECK(c.targets_on(4) == 0);
  CHECK(c.targets_on(5) == 9);
  CHECK(fails(c.put("wide", 1, 5), errc::too_few_nodes, "n4 is unreachable"));
}

TEST_CASE("a creation waits briefly for a node that has not described itself") {
  planner_cluster c{3};
  c.record.mutable_members(2)->clear_zone();
  c.publish();
  CHECK(fails(c.put("users"), errc::too_few_nodes, "n3 is still joining"));
  keyspace_admin request{token{8}};
  request.keyspace.set_name("users");
  request.timeout = 5s;
  c.tell(1, request);
  c.pass(500ms);
  c.record.mutable_members(2)->set_zone("n3");
  c.publish();
  c.pass(100ms);
  CHECK(c.replies.back().code == errc::ok);
}

TEST_CASE("a change whose response is lost is confirmed, not refused") {
  planner_cluster c{3};
  c.lose_response = true;
  CHECK(c.put("users").code == errc::ok);
  c.pass(1s);
  c.lose_response = true;
  CHECK(c.drop("users", true).code == errc::ok);
  CHECK(c.map->keyspaces().empty());
}

TEST_CASE("replicas, protocol, level and actors of a keyspace change by plans") {
  planner_cluster c{5};
  REQUIRE(c.put("users", 4, 3, "services").code == errc::ok);
  REQUIRE(c.put("users", 0, 5, "", "raft").code == errc::ok);
  CHECK_FALSE(status_of(*c.map->find("users"), *c.map, c.record).stable);
  c.finish_moves();
  CHECK(status_of(*c.map->find("users"), *c.map, c.record).stable);
  CHECK(c.row("users")->protocol() == "raft");
  CHECK(c.row("users")->stable_members_size() == 5);

  c.record.set_level(6);
  for (auto& member : *c.record.mutable_members()) {
    member.set_level(6);
    member.add_protocols("+bank=1");
  }
  c.publish();
  c.pass(1s);
  CHECK(c.row("users")->level() == 5);
  CHECK(c.row("users")->target(0).protocols(1) == "+bank=1");
  CHECK_FALSE(is_stable(*c.row("users")));
  c.finish_moves();
  for (auto& observer : *c.record.mutable_observers())
    observer.mutable_node()->set_level(6);
  c.publish();
  c.pass(1s);
  CHECK(c.row("users")->level() == 6);
  CHECK_FALSE(is_stable(*c.row("users")));
}

TEST_CASE("a drop continues after its deadline, and holds the name meanwhile") {
  planner_cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  CHECK(c.drop("users").body.view() == keyspace_change_continues);
  CHECK(fails(c.put("users"), errc::keyspace_exists, "being dropped"));
  c.finish_moves();
  CHECK(c.drop("users").code == errc::no_such_keyspace);
  CHECK(c.put("users", 2).code == errc::ok);
}

TEST_CASE("only the first member plans, and the next takes over if it does not") {
  planner_cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  c.writes.clear();
  add_observer(c.record, 4);
  add_observer(c.record, 5, wire::Observer::JOINING);
  add_observer(c.record, 6, wire::Observer::STANDBY).set_holds_shards(false);
  c.publish();
  c.pass(10s);
  CHECK(c.targets_on(4) == 9);
  CHECK(c.targets_on(5) + c.targets_on(6) == 0);
  CHECK(c.writes == std::map<std::uint32_t, std::size_t>{{1, 1}});
  c.stuck = {1};
  add_observer(c.record, 7);
  c.publish();
  c.pass(10s);
  CHECK(c.targets_on(7) == 7);
  CHECK(c.writes == std::map<std::uint32_t, std::size_t>{{1, 1}, {2, 1}});
}

TEST_CASE("an unheard node loses its replicas after replace_after, unless a third of the nodes is unheard") {
  planner_cluster c{6, {}, 60s};
  REQUIRE(c.put("users").code == errc::ok);
  c.dead = {6};
  c.publish();
  c.pass(59s);
  CHECK(c.map->is_unheard(node_id{6}));
  CHECK(c.targets_on(6) == 6);
  c.dead = {5, 6};
  c.publish();
  c.pass(120s);
  CHECK(c.targets_on(6) == 6);
  c.dead = {6};
  c.publish();
  c.pass(1s);
  CHECK(c.targets_on(6) == 0);
}

TEST_CASE("moves to a node that stays unheard are given up") {
  planner_cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  add_observer(c.record, 4);
  c.publish();
  c.pass(1s);
  c.dead = {4};
  c.publish();
  c.pass(29s);
  CHECK(c.targets_on(4) == 9);
  c.pass(2s);
  CHECK(c.targets_on(4) == 0);
  CHECK(c.targets_on(3) == 12);
}

TEST_CASE("a move to a full node is not given up once that node is a member") {
  moving_cluster c;
  c.report_new_members();
  c.full.insert(7);
  CHECK(c.copies_without({}) == 1);
  CHECK(c.targets_on(6) == 0);
}

TEST_CASE("a move that was given up too late is resumed, unless the former member can return") {
  moving_cluster c;
  c.full.insert(7);
  REQUIRE(c.copies_without({}) == 0);
  c.report_new_members();
  std::size_t returns = 0;
  SUBCASE("it is full") {}
  SUBCASE("it stays unheard") {
    c.full.erase(6);
    c.dead = {6};
  }
  SUBCASE("it is no longer full, but cannot fit the grown shard") {
    c.full = {};
    c.reports[4].replicas.begin()->second.load.bytes = 900;
    c.reports[6].room = {0, 10};
    c.report(6, replica_state::copying, 100);
  }
  SUBCASE("it has room again") {
    c.full.erase(6);
    c.reports[6].room = {1'000'000, 10};
    returns = 1;
  }
  c.publish();
  c.pass(40s);
  CHECK(c.targets_on(6) == returns);
  CHECK(c.targets_on(7) == 1 - returns);
  const auto version = c.map->version();
  c.publish();
  c.pass(60s);
  CHECK(c.map->version() == version);
}

TEST_CASE("a full node sheds no further replica while a former member waits to be erased") {
  moving_cluster c{2};
  c.report_new_members();
  CHECK(c.copies_without({}) == 1);
}

TEST_CASE("a drained node is removed once it holds nothing, also if it is dead") {
  planner_cluster c{4};
  REQUIRE(c.put("users").code == errc::ok);
  c.dead = {4};
  c.publish();
  CHECK(c.drain("n9").code == errc::ok);
  CHECK(fails(c.drain("n3"), errc::too_few_nodes, "without n3"));
  CHECK_FALSE(c.map->is_draining(node_id{3}));
  CHECK(c.drain("n4").body.view() == keyspace_change_continues);
  CHECK(c.targets_on(4) == 0);
  CHECK(c.removals.empty());
  c.finish_moves();
  const auto again = c.drain("n4");
  CHECK((again.code == errc::ok && again.body.empty()));
  c.pass(1s);
  CHECK(c.removals == std::vector<std::string>{"n4"});

  const auto forced = c.drain("n3", true);
  CHECK((forced.code == errc::ok && forced.body.view() == node_is_drained));
  CHECK(c.map->is_abandoned(node_id{3}));
}

TEST_CASE("a node that is drained right after joining gets no replicas") {
  planner_cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  add_observer(c.record, 4);
  c.publish();
  CHECK(c.drain("n4").body.view() == node_is_drained);
  c.pass(100ms);
  CHECK(c.targets_on(4) == 0);
}

TEST_CASE("more replicas cannot count on a node that is being drained") {
  planner_cluster c{4};
  REQUIRE(c.put("users", 1).code == errc::ok);
  shards::Command change;
  *change.mutable_change()->mutable_keyspace() = c.map->find("users")->settings;
  change.mutable_change()->mutable_keyspace()->set_replicas(4);
  REQUIRE(c.drain(c.row("users")->target(0).name()).body.view() == keyspace_change_continues);
  CHECK(fails(c.put("users", 0, 4), errc::too_few_nodes, "is being removed"));
  CHECK(c.run(change) == errc::epoch_changed);
}

TEST_CASE("a configured keyspace is created once there are enough nodes, and never again") {
  shard_settings settings;
  settings.keyspaces.resize(2);
  settings.keyspaces[0].set_name("wide");
  settings.keyspaces[0].set_replicas(4);
  settings.keyspaces[1].set_name("users");
  planner_cluster c{3, settings};
  c.pass(100ms);
  CHECK(c.map->find("users") != nullptr);
  CHECK(c.map->find("wide") == nullptr);
  add_observer(c.record, 4);
  c.publish();
  c.pass(100ms);
  CHECK(c.map->find("wide") != nullptr);
  CHECK(c.replies.empty());
  REQUIRE(c.drop("users", true).code == errc::ok);
  c.nodes.erase(2);
  c.nodes.try_emplace(2, planner_setup{node_id{2}, boot_id{2}, settings, {}, any_protocol});
  c.nodes.at(2).role.pass(c.now);
  c.publish();
  c.pass(60s);
  CHECK(c.map->find("users") == nullptr);
  CHECK(c.is_idle());
}

TEST_CASE("a removal is awaited without requests to group 0, until the node is gone or the deadline") {
  planner_cluster c{5};
  REQUIRE(c.put("users", 1).code == errc::ok);
  keyspace_admin await{token{8}, keyspace_admin::action::await_removal, {}, "n5"};
  CHECK(fails(c.ask(4, await), errc::invalid_command, "not being drained"));
  REQUIRE(c.drain("n5", true).code == errc::ok);
  CHECK(c.ask(4, await).body.view() == keyspace_change_continues);
  c.replies.clear();
  await.timeout = 5s;
  c.tell(4, await);
  CHECK(c.requests.empty());
  CHECK(c.replies.empty());
  c.record.mutable_observers()->RemoveLast();
  c.publish();
  REQUIRE(c.replies.size() == 1);
  CHECK(c.replies[0].body.view() == c.record.SerializeAsString());
}

TEST_CASE("the 65th keyspace is refused") {
  planner_cluster c{3};
  for (std::size_t i = 0; i < limits::keyspaces_max; ++i)
    REQUIRE(c.run(creation("k" + std::to_string(i), {{1}})) == errc::ok);
  c.publish();
  CHECK(fails(c.put("more", 1), errc::invalid_command, "64 keyspaces"));
}

TEST_CASE("configured keyspaces that are not created yet are listed with the cause") {
  planner_setup setup{node_id{1}, boot_id{1}, {}, {}, any_protocol};
  for (const auto* name : {"users", "wide", "next"})
    setup.shards.keyspaces.emplace_back().set_name(name);
  setup.shards.keyspaces[1].set_replicas(4);
  stored_map m{3};
  REQUIRE(m.run(creation("users", {{1}})) == errc::ok);
  REQUIRE(m.run(dropping(*m.map, "users", true)) == errc::ok);
  const auto waiting = [&] {
    shard_view view{
        m.map, std::make_shared<const wire::Epoch>(m.record), std::make_shared<const access_rules>(), {}};
    for (const auto& [id, node] : nodes_in(m.record))
      view.health[id] = {true};
    return waiting_keyspaces_in(view, setup);
  };
  const auto list = waiting();
  REQUIRE(list.size() == 2);
  CHECK(list[0].settings.name() == "wide");
  CHECK(list[0].settings.shards() == 12);
  CHECK(list[0].settings.protocol() == "mencius");
  CHECK(has(list[0].why, "needs 4 nodes for its replicas, but has 3"));
  CHECK(list[1].why == "it is being created");
  m.record.set_level(4);
  CHECK(has(waiting().at(1).why, "level 5"));
}

TEST_CASE("a running node stays for the removal delay after its drain, also without keyspaces") {
  shard_settings settings;
  settings.removal_delay = 8s;
  planner_cluster c{5, settings};
  c.record.set_level(6);
  c.dead = {5};
  c.publish();
  CHECK(c.drain("n9").body.empty());
  CHECK(c.drain("n4").body.view() == keyspace_change_continues);
  CHECK(c.map->is_draining(node_id{4}));
  CHECK(c.drain("n4").body.view() == node_is_drained);
  CHECK(c.now >= 8s);
  CHECK(c.removals.empty());
  c.pass(1s);
  CHECK(c.removals == std::vector<std::string>{"n4"});
  CHECK(c.drain("n5").body.view() == node_is_drained);
}

}  // namespace quorate::testing::planner_test
