// SPDX-License-Identifier: BSD-3-Clause
// How the planner takes requests for splits, doubles keyspaces, and splits them by itself.
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/runtime/placement/planner_fixture.hpp"

namespace quorate::testing::planner_split_test {

using namespace planner_fixture;

namespace {

/// A cluster that can split its keyspace "k". The test plays the shards.
struct splitting_cluster : planner_cluster {
  explicit splitting_cluster(std::uint32_t size, const shard_settings& settings = {})
      : planner_cluster(size, settings) {
    record.set_level(shard_split_level);
    for (auto& member : *record.mutable_members())
      member.set_level(shard_split_level);
    hold_shards_up_to(3);
  }

  void hold_shards_up_to(std::uint32_t last) {
    for (auto& observer : *record.mutable_observers()) {
      observer.mutable_node()->set_level(shard_split_level);
      observer.mutable_node()->set_holds_shards(observer.node().id() <= last);
    }
    publish();
  }
  void create(std::uint32_t shards) {
    REQUIRE(put("k", shards).code == errc::ok);
    finish_moves();
  }
  client_reply put_auto() {
    keyspace_admin request;
    request.keyspace.set_name("k");
    request.keyspace.set_auto_shards(true);
    return ask(via, request);
  }
  static keyspace_admin split_request(std::uint32_t shards) {
    keyspace_admin request{token{7}, keyspace_admin::action::split};
    request.keyspace.set_name("k");
    request.keyspace.set_shards(shards);
    return request;
  }
  client_reply split(std::uint32_t shards) { return ask(via, split_request(shards)); }
  client_reply cancel() {
    auto request = split_request(0);
    request.what = keyspace_admin::action::cancel_split;
    return ask(via, request);
  }
  /// Its response will be in `replies`.
  void begin_split(std::uint32_t shards) {
    auto request = split_request(shards);
    request.timeout = 10min;
    replies.clear();
    tell(via, request);
    pass(100ms);
  }
  /// Sends one report for each row, which `fill` completes.
  template <class Fill>
  void report(const std::vector<shard_row>& rows, Fill fill) {
    shard_reports all;
    for (const auto& one : rows) {
      auto& report = *all.reports.add_list();
      report.set_group(one->group());
      fill(*one, report);
    }
    tell(via, all);
    pass(100ms);
  }
  void prepare(const std::string& refusal = "") {
    report(map->rows(), [&](const shards::Shard& one, shards::Report& out) {
      out.set_split_step(one.split_step());
      out.set_split_refusal(refusal);
    });
  }
  void hand_over() {
    report(map->parents(), [](const shards::Shard& one, shards::Report& out) {
      out.set_ended(true);
      out.set_first_child(one.first_child());
    });
    finish_moves();
  }
  void prune() {
    report(map->rows(), [](const shards::Shard&, shards::Report& out) { out.set_pruned(true); });
  }
  /// From now on these nodes report that they serve all their shards with this load.
  void report_replicas(const std::set<std::uint32_t>& ids,
                       const std::function<shard_load(const shards::Shard&)>& load = {}) {
    adjust_view = [this, ids, load](shard_view& view) {
      for (const auto id : ids) {
        node_report report{{}, {std::nullopt, limits::replicas_of_node_max, std::nullopt, 8}};
        for (const auto& one : map->held_by(node_id{id}))
          report.replicas[group_id{one->group()}] = {
              replica_state::serving, epoch_id{one->stable_epoch()}, {}, load ? load(*one) : shard_load{}};
        view.reports[node_id{id}] = std::make_shared<const node_report>(std::move(report));
      }
    };
    publish();
  }
  [[nodiscard]] shards::Keyspace settings() const { return map->find("k")->settings; }
  [[nodiscard]] keyspace_status status() const {
    shard_view view{
        map, std::make_shared<const wire::Epoch>(record), std::make_shared<const access_rules>(), {}};
    if (adjust_view)
      adjust_view(view);
    return status_of(*map->find("k"), view);
  }
};

}  // namespace

TEST_CASE("a split doubles once all shards are prepared, and responds when the children have taken over") {
  splitting_cluster c{3};
  c.create(3);
  c.begin_split(0);
  CHECK(c.status().split.why == "3 of 3 shards have yet to prepare");
  CHECK_FALSE(c.status().stable);
  c.prepare();
  CHECK(c.settings().shards() == 6);
  CHECK(c.status().split.why == "6 of 6 shards have yet to take over");
  CHECK(c.replies.empty());
  c.hand_over();
  REQUIRE(c.replies.size() == 1);
  CHECK(c.replies[0].code == errc::ok);
  CHECK(c.replies[0].body.view().empty());
  CHECK_FALSE(c.status().stable);
  c.prune();
  CHECK(c.status().stable);

  c.report_replicas({1, 2, 3});
  c.pass(69s);
  CHECK(c.map->parents().size() == 3);
  c.pass(1500ms);
  CHECK(c.map->parents().empty());
  c.pass(10min);
  CHECK(c.is_idle());
}

TEST_CASE("repeating a split neither doubles again nor cancels later doublings") {
  splitting_cluster c{3};
  c.create(3);
  c.lose_response = true;
  CHECK(c.split(0).body.view() == keyspace_change_continues);
  CHECK(c.split(0).body.view() == keyspace_change_continues);
  CHECK(c.settings().split_to() == 6);
  CHECK(c.split(12).body.view() == keyspace_change_continues);
  c.prepare();
  c.hand_over();
  CHECK(c.split(6).body.view().empty());
  CHECK(c.settings().split_to() == 12);
  CHECK(c.cancel().code == errc::ok);
  CHECK(c.settings().split_to() == 0);
  CHECK(c.settings().shards() == 6);
  CHECK(c.cancel().code == errc::ok);
}

TEST_CASE("a split that cannot work is refused with its cause") {
  planner_cluster old{3};
  REQUIRE(old.put("k", 3).code == errc::ok);
  auto request = splitting_cluster::split_request(6);
  CHECK(fails(old.ask(1, request), errc::not_spoken, "Splitting a keyspace"));
  request.what = keyspace_admin::action::put;
  request.keyspace.set_auto_shards(true);
  CHECK(fails(old.ask(1, request), errc::not_spoken, "shards = auto"));

  splitting_cluster c{3};
  CHECK(fails(c.split(6), errc::no_such_keyspace, "keyspace list"));
  c.create(3);
  CHECK(fails(c.split(9), errc::invalid_command, "one of 6, 12, 24"));
  CHECK(fails(c.split(2), errc::invalid_command, "cannot be merged"));
  CHECK(fails(c.split(192), errc::too_few_nodes, "can take 768"));
  CHECK(fails(c.put("k", 12), errc::keyspace_exists, "quorate keyspace split k --shards=12"));
  CHECK(c.settings().split_to() == 0);

  c.begin_split(6);
  c.prepare("the map balances is not declared");
  REQUIRE(c.replies.size() == 1);
  CHECK(fails(c.replies[0], errc::precondition_failed, "the map balances is not declared"));
}

TEST_CASE("a doubling needs room on each node for two more replicas of each shard, and for their size") {
  splitting_cluster c{3};
  c.create(3);
  node_room room{1'000, 8};
  c.adjust_view = [&](shard_view& view) {
    node_report report{{}, room};
    for (const auto& one : c.map->rows())
      report.replicas[group_id{one->group()}] = {replica_state::serving, {}, {}, {100}};
    view.reports[node_id{2}] = std::make_shared<const node_report>(std::move(report));
  };
  const auto set_room = [&](node_room next) {
    room = next;
    c.publish();
    c.pass(100ms);
  };
  set_room({1'000, 8});
  CHECK(fails(c.split(6), errc::too_few_nodes, "n2 would have 9 replicas"));
  set_room({1'000, 9});
  c.begin_split(6);
  // Below level 9 each child may take the whole size, and a quarter is the margin.
  constexpr std::uint64_t needed = 3 * 226;
  set_room({needed - 1, 9});
  c.prepare();
  CHECK(c.settings().shards() == 3);
  CHECK(c.status().split.blocked);
  CHECK(has(c.status().split.why, "n2 needs disk space"));
  CHECK(has(c.status().split.why, "disk reserve"));
  set_room({needed, 9});
  CHECK(c.settings().shards() == 6);
}

TEST_CASE("a doubling counts the room that other splits will still take, and waits for unknown sizes") {
  splitting_cluster c{3};
  c.record.set_level(divided_history_level);
  for (auto& member : *c.record.mutable_members())
    member.set_level(divided_history_level);
  c.create(1);
  REQUIRE(c.put("other", 1).code == errc::ok);
  c.finish_moves();
  node_room room{1'300, limits::replicas_of_node_max};
  std::uint64_t bytes = 0;
  c.adjust_view = [&](shard_view& view) {
    node_report report{{}, room};
    for (const auto& one : c.map->held_by(node_id{1}))
      if (one->parent() == 0)
        report.replicas[group_id{one->group()}] = {replica_state::serving, {}, {}, {bytes}};
    for (const std::uint32_t id : {1, 2, 3})
      view.reports[node_id{id}] = std::make_shared<const node_report>(report);
  };
  const auto doubled_with = [&](std::uint64_t free) {
    room.free_bytes = free;
    c.publish();
    c.pass(2s);
    return c.map->parents().size();
  };
  auto other = splitting_cluster::split_request(2);
  other.keyspace.set_name("other");
  REQUIRE(c.ask(1, other).code == errc::ok);
  c.begin_split(2);
  c.prepare();
  CHECK(doubled_with(1'300) == 0);
  bytes = 1'000;
  CHECK(doubled_with(1'250) == 0);
  room.lacks_hard_links = true;
  CHECK(doubled_with(1'300) == 0);
  CHECK(has(c.status().split.why, "no hard links"));
  room.lacks_hard_links = false;
  CHECK(doubled_with(1'300) == 1);
  CHECK(doubled_with(2'500) == 1);
  CHECK(doubled_with(2'502) == 2);
}

TEST_CASE("a parent stays for a member that is down, until it has the children or is removed") {
  splitting_cluster c{3};
  c.create(1);
  c.dead = {3};
  c.report_replicas({1, 2});
  c.begin_split(2);
  c.prepare();
  c.hand_over();
  c.prune();
  c.pass(1h);
  CHECK(c.map->parents().size() == 1);
  CHECK(c.status().parents_kept_for == std::vector<std::string>{"n3"});
  SUBCASE("it returns") {
    c.dead.clear();
    c.publish();
    c.pass(1min);
    CHECK(c.map->parents().size() == 1);
    c.report_replicas({1, 2, 3});
  }
  SUBCASE("it is removed") {
    c.record.mutable_members()->RemoveLast();
    c.publish();
  }
  c.pass(1s);
  CHECK(c.map->parents().empty());
}

TEST_CASE("a request to create a keyspace may name a number of shards from before its splits") {
  splitting_cluster c{3};
  c.create(2);
  CHECK(fails(c.put("k", 1), errc::keyspace_exists, "cannot be merged"));
  REQUIRE(c.put_auto().code == errc::ok);
  c.begin_split(8);
  for (int doubling = 0; doubling < 2; ++doubling) {
    c.prepare();
    c.hand_over();
    c.prune();
  }
  REQUIRE(c.settings().shards() == 8);
  CHECK(c.put("k", 2).code == errc::ok);
  CHECK(c.put("k", 4, 2).code == errc::ok);
  CHECK(c.settings().shards() == 8);
  CHECK(c.settings().replicas() == 2);
  CHECK(c.settings().auto_shards());
  CHECK(fails(c.put("k", 3), errc::keyspace_exists, "cannot be merged"));
}

TEST_CASE("an automatic split goes by the average load of the median shard") {
  struct pattern {
    duration busy;
    duration idle;
    std::uint32_t busy_shards;
    bool splits;
  };
  for (const auto& load : {pattern{6s, 2s, 3, true}, pattern{2s, 6s, 3, false}, pattern{8s, 0s, 1, false}}) {
    splitting_cluster c{3};
    REQUIRE(c.put_auto().code == errc::ok);
    c.finish_moves();
    const auto work = [&](std::uint32_t percent, duration time) {
      c.report_replicas({1, 2, 3}, [=](const shards::Shard& row) {
        return shard_load{.busy_percent = row.shard() < load.busy_shards ? percent : 0};
      });
      c.pass(time);
    };
    for (const auto end = c.now + 11min; c.now < end && c.settings().split_to() == 0;) {
      work(100, load.busy);
      work(0, load.idle);
    }
    CHECK((c.settings().split_to() == 6) == load.splits);
    CHECK(c.now >= time_point{} + 10min);
  }
}

TEST_CASE("a dead minority does not hold up a split") {
  splitting_cluster c{3};
  c.create(3);
  c.dead = {1};
  c.via = 2;
  c.publish();
  c.begin_split(6);
  c.prepare();
  CHECK(c.settings().shards() == 6);
}

TEST_CASE("a child is available while its unsealed parent is") {
  splitting_cluster c{3};
  c.create(1);
  c.begin_split(2);
  c.prepare();
  for (const auto state : {replica_state::serving, replica_state::stopped}) {
    c.adjust_view = [&](shard_view& view) {
      node_report report;
      report.replicas[group_id{c.map->parents().at(0)->group()}] = {state};
      for (const std::uint32_t id : {1, 2, 3})
        view.reports[node_id{id}] = std::make_shared<const node_report>(report);
    };
    CHECK(c.status().shards.at(1).available == (state == replica_state::serving));
    CHECK(c.status().split.blocked == (state == replica_state::stopped));
  }
}

TEST_CASE("a child's replica is starting only in its first epoch, and then shows its lag") {
  splitting_cluster c{3};
  c.create(1);
  c.begin_split(2);
  c.prepare();
  c.hand_over();
  REQUIRE(c.map->parents().size() == 1);
  const auto shown = [&](replica_state state, std::uint64_t epoch) {
    c.adjust_view = [&c, state, epoch](shard_view& view) {
      node_report report;
      report.replicas[group_id{c.row("k")->group()}] = {state, epoch_id{epoch}};
      view.reports[node_id{2}] = std::make_shared<const node_report>(std::move(report));
    };
    const auto health = c.status().shards.at(0).health;
    c.adjust_view = nullptr;
    REQUIRE(health.find(node_id{2}) != nullptr);
    return health.find(node_id{2})->state;
  };
  CHECK(shown(replica_state::serving, first_epoch_of_child) == replica_state::starting);
  CHECK(shown(replica_state::catching_up, first_epoch_of_child) == replica_state::starting);
  CHECK(shown(replica_state::catching_up, first_epoch_of_child + 1) == replica_state::catching_up);
  CHECK(shown(replica_state::serving, first_epoch_of_child + 1) == replica_state::serving);

  c.report_replicas({1, 2, 3});
  c.pass(71s);
  REQUIRE(c.map->parents().empty());
  CHECK(shown(replica_state::serving, first_epoch_of_child) == replica_state::catching_up);
}

TEST_CASE("children spread only once they have pruned, and before they double again") {
  splitting_cluster c{4};
  c.create(1);
  c.hold_shards_up_to(4);
  c.begin_split(4);
  c.prepare();
  c.hand_over();
  c.prepare();
  CHECK(c.targets_on(4) == 0);
  c.prune();
  CHECK(c.targets_on(4) == 1);
  CHECK(c.settings().shards() == 2);
  c.finish_moves();
  CHECK(c.settings().shards() == 4);
}

TEST_CASE("a drain moves children once they have taken over, and waits for their parent") {
  splitting_cluster c{4};
  c.create(1);
  c.hold_shards_up_to(4);
  c.begin_split(2);
  c.prepare();
  REQUIRE(c.run(draining(*c.map, 3)) == errc::ok);
  c.publish();
  c.pass(1s);
  CHECK(c.targets_on(3) == 2);
  c.hand_over();
  CHECK(c.targets_on(3) == 0);
  c.finish_moves();
  c.report_replicas({1, 2, 3, 4});
  c.pass(60s);
  CHECK(c.removals.empty());
  c.pass(12s);
  CHECK_FALSE(c.removals.empty());
}

TEST_CASE("an automatic keyspace begins with a shard per node, and asks for its final count at once") {
  splitting_cluster c{12};
  REQUIRE(c.put_auto().code == errc::ok);
  CHECK(c.settings().shards() == 3);
  c.finish_moves();
  c.hold_shards_up_to(4);
  c.pass(5min);
  c.hold_shards_up_to(12);
  c.finish_moves();
  c.pass(9min);
  CHECK(c.settings().split_to() == 0);

  SUBCASE("and again after a refusal, but not at once") {
    c.pass(1min);
    CHECK(c.settings().split_to() == 12);
    c.prepare("no");
    c.pass(9min);
    CHECK(c.settings().split_to() == 0);
    c.pass(61s);
    CHECK(c.settings().split_to() == 12);
  }
  SUBCASE("but not while a node is down") {
    c.dead = {12};
    c.publish();
    c.pass(1h);
    CHECK(c.settings().split_to() == 0);
    c.dead.clear();
    c.publish();
    c.pass(1s);
    CHECK(c.settings().split_to() == 12);
  }
  SUBCASE("unless it was switched off") {
    REQUIRE(c.put("k", 0, 2).code == errc::ok);
    CHECK(c.settings().auto_shards());
    REQUIRE(c.put("k", 3).code == errc::ok);
    c.pass(1h);
    CHECK(c.settings().split_to() == 0);
    REQUIRE(c.put_auto().code == errc::ok);
    c.pass(11min);
    CHECK(c.settings().split_to() != 0);
  }
}

TEST_CASE("an automatic split keeps its distance from the last doubling") {
  splitting_cluster c{12};
  REQUIRE(c.put_auto().code == errc::ok);
  c.finish_moves();
  c.begin_split(6);
  // The test doubles the keyspace itself, to choose the time.
  shards::Command command;
  for (const auto& one : c.map->rows()) {
    auto& report = *command.mutable_reports()->add_list();
    report.set_group(one->group());
    report.set_split_step(one->split_step());
  }
  REQUIRE(c.run(command) == errc::ok);
  command.mutable_doubling()->set_name("k");
  command.mutable_doubling()->set_created(c.settings().created());
  command.mutable_doubling()->set_shards(3);
  command.mutable_doubling()->set_now_ms(1'000);
  REQUIRE(c.run(command) == errc::ok);
  c.hold_shards_up_to(12);
  c.hand_over();

  const shard_view view{
      c.map, std::make_shared<const wire::Epoch>(c.record), std::make_shared<const access_rules>(), {}};
  shard_settings settings;
  settings.split_after = {};
  const auto nodes = node_states(view, {node_id{12}, boot_id{1}, settings, {}, any_protocol});
  const auto early = split_planner{}.look(view, nodes, settings, {}, 1h);
  CHECK_FALSE(early.due);
  CHECK(early.next == time_point{} + 1s);
  const auto late = split_planner{}.look(view, nodes, settings, {}, 1h + 1s);
  CHECK(late.due.value_or(split_planner::step{}).command.split().shards() == 12);
}

}  // namespace quorate::testing::planner_split_test
