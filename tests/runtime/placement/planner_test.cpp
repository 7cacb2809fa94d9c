// SPDX-License-Identifier: BSD-3-Clause
#include "actors/protobuf_versions.hpp"
#include "runtime/placement/planner.hpp"

#include "actors/bytes.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

#include <deque>

namespace quorate::testing::planner_test {

using namespace map_fixture;
using namespace std::chrono_literals;

namespace {

const protocol* any_protocol(std::string_view name) {
  static const protocol accepts_all{
      "", true, [](const std::map<std::string, std::string>&) { return status{}; }, nullptr};
  return name == "mencius" || name == "raft" ? &accepts_all : nullptr;
}

/// A planner on each node, around one copy of group 0 that executes commands at once.
struct cluster : stored_map {
  struct node {
    explicit node(planner_setup setup) : role(std::move(setup)) {}
    lone_role<planner> role;
    std::map<timer_tag, time_point> timers;
  };

  explicit cluster(std::uint32_t size, const shard_settings& settings = {}, duration replace_after = {})
      : stored_map(size) {
    for (std::uint32_t id = 1; id <= size; ++id)
      nodes.try_emplace(id, planner_setup{node_id{id}, boot_id{1}, settings, replace_after, any_protocol});
    publish();
  }

  void collect(std::uint32_t id) {
    auto& n = nodes.at(id);
    for (const auto& timer : n.role.wanted<timer_effect>())
      n.timers[timer.tag] = now + timer.after;
    for (const auto& sent : n.role.sent<client_requests>())
      for (const auto& request : sent.list)
        requests.emplace_back(id, request);
    for (const auto& sent : n.role.sent<client_replies>())
      replies.insert(replies.end(), sent.list.begin(), sent.list.end());
    for (const auto& sent : n.role.sent<change_requests>())
      removals.push_back(sent.list.at(0).what.node.name);
  }
  template <class Message>
  void tell(std::uint32_t id, const Message& message) {
    nodes.at(id).role.on(node_id{id}, message);
    collect(id);
  }
  /// Only members know which nodes are dead.
  void publish() {
    for (const auto& entry : nodes) {
      const auto id = entry.first;
      shard_view view{
          map, std::make_shared<const wire::Epoch>(record), std::make_shared<const access_rules>(), {}};
      for (const auto& [other, described] : nodes_in(record))
        if (const auto is_dead = dead.contains(other.value); id <= 3)
          view.health[other] = {!is_dead, is_dead};
      if (adjust_view)
        adjust_view(view);
      if (!dead.contains(id) && !stuck.contains(id))
        tell(id, planner_view{std::make_shared<const shard_view>(std::move(view))});
    }
  }
  void serve() {
    for (; !requests.empty(); requests.pop_front()) {
      const auto [id, request] = requests.front();
      client_reply reply{request.id, errc::ok, {}};
      const auto before = map;
      if (request.kind == request_kind::write) {
        ++writes[id];
        auto result = execute(request.body.view());
        reply = {request.id, result.code, payload{std::move(result.body)}};
        if (std::exchange(lose_response, false))
          reply.code = errc::unknown_outcome;
      } else {
        std::string version;
        put_little(version, map->version());
        reply = {request.id, majority ? errc::ok : errc::no_quorum, payload{version}};
      }
      tell(id, planner_replies{{reply}});
      if (map != before)
        publish();
    }
  }
  void pass(duration time) {
    for (const auto end = now + time; serve(), now < end;) {
      auto next = end;
      for (const auto& [id, n] : nodes)
        for (const auto& [tag, due] : n.timers)
          next = std::min(next, due);
      for (auto& [id, n] : nodes)
        n.role.pass(next - now);
      now = next;
      for (auto& [id, n] : nodes)
        for (const auto& [tag, due] : std::map{n.timers})
          if (due <= now && n.timers.erase(tag) > 0 && !dead.contains(id)) {
            n.role.tick(tag.value);
            collect(id);
          }
    }
  }
  /// Returns the one response.
  client_reply ask(std::uint32_t id, keyspace_admin request) {
    request.id = token{7};
    request.timeout = 5s;
    replies.clear();
    tell(id, request);
    for (const auto end = now + 6s; replies.empty() && now < end;)
      pass(10ms);
    REQUIRE(replies.size() == 1);
    return replies[0];
  }
  client_reply put(const std::string& name, std::uint32_t shards = 0, std::uint32_t replicas = 0,
                   const std::string& machine = "", const std::string& protocol = "") {
    keyspace_admin request;
    request.keyspace.set_name(name);
    request.keyspace.set_shards(shards);
    request.keyspace.set_replicas(replicas);
    request.keyspace.set_machine(machine);
    request.keyspace.set_protocol(protocol);
    return ask(via, request);
  }
  client_reply drop(const std::string& name, bool force = false) {
    keyspace_admin request{{}, keyspace_admin::action::drop};
    request.keyspace.set_name(name);
    request.force = force;
    return ask(via, request);
  }
  client_reply drain(const std::string& name, bool force = false) {
    return ask(via, {{}, keyspace_admin::action::drain, {}, name, force});
  }
  /// All shards report that they have finished.
  void finish_moves() {
    pass(100ms);
    for (const auto& one : std::vector{map->rows()})
      tell(via, shard_reports{finishing(*one).reports()});
    pass(100ms);
  }
  [[nodiscard]] std::size_t targets_on(std::uint32_t id) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        map->rows(), [&](const shard_row& one) { return is_target(*one, node_id{id}); }));
  }
  [[nodiscard]] bool is_idle() const {
    return std::ranges::all_of(nodes, [](const auto& one) { return one.second.timers.empty(); });
  }

  std::map<std::uint32_t, node> nodes;
  std::uint32_t via = 1;  ///< the node that takes requests
  std::set<std::uint32_t> dead;
  std::set<std::uint32_t> stuck;  ///< reachable, but without new views
  std::function<void(shard_view&)> adjust_view;
  bool majority = true;
  bool lose_response = false;
  time_point now{};
  std::deque<std::pair<std::uint32_t, client_request>> requests;
  std::vector<client_reply> replies;
  std::vector<std::string> removals;
  std::map<std::uint32_t, std::size_t> writes;
};

/// The keyspace "k" on n4 to n6, whose programs report sizes. Only n7 can take further replicas, and it has 1,000 bytes
/// for them. It is unheard at first.
struct measured_cluster : cluster {
  measured_cluster(std::uint32_t shards, std::uint32_t replicas) : cluster(7) {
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

/// A cluster that can split its keyspace "k". The test plays the shards.
struct splitting_cluster : cluster {
  explicit splitting_cluster(std::uint32_t size, const shard_settings& settings = {})
      : cluster(size, settings) {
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
  [[nodiscard]] shards::Keyspace settings() const { return map->find("k")->settings; }
  [[nodiscard]] keyspace_status status() const {
    shard_view view{
        map, std::make_shared<const wire::Epoch>(record), std::make_shared<const access_rules>(), {}};
    if (adjust_view)
      adjust_view(view);
    return status_of(*map->find("k"), view);
  }
};

bool fails(const client_reply& reply, errc code, std::string_view words) {
  const std::string body{reply.body.view()};
  CHECK_MESSAGE(has(body, words), body);
  return reply.code == code;
}

}  // namespace

TEST_CASE("a planner without keyspaces does nothing") {
  cluster c{4};
  CHECK(c.is_idle());
  CHECK(c.requests.empty());
  c.majority = false;
  CHECK(c.drain("n4").code == errc::ok);
}

TEST_CASE("creating a keyspace fills in the defaults, is idempotent, and leaves nothing to plan") {
  cluster c{6};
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
  cluster c{4};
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
  cluster c{3};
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
  cluster c{3};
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
  cluster c{5};
  c.dead = {4};
  c.via = 5;
  c.publish();
  REQUIRE(c.put("users").code == errc::ok);
  CHECK(c.targets_on(4) == 0);
  CHECK(c.targets_on(5) == 9);
  CHECK(fails(c.put("wide", 1, 5), errc::too_few_nodes, "n4 is unreachable"));
}

TEST_CASE("a creation waits briefly for a node that has not described itself") {
  cluster c{3};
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
  cluster c{3};
  c.lose_response = true;
  CHECK(c.put("users").code == errc::ok);
  c.pass(1s);
  c.lose_response = true;
  CHECK(c.drop("users", true).code == errc::ok);
  CHECK(c.map->keyspaces().empty());
}

TEST_CASE("replicas, protocol, level and actors of a keyspace change by plans") {
  cluster c{5};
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
  cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  CHECK(c.drop("users").body.view() == keyspace_change_continues);
  CHECK(fails(c.put("users"), errc::keyspace_exists, "being dropped"));
  c.finish_moves();
  CHECK(c.drop("users").code == errc::no_such_keyspace);
  CHECK(c.put("users", 2).code == errc::ok);
}

TEST_CASE("only the first member plans, and the next takes over if it does not") {
  cluster c{3};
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
  cluster c{6, {}, 60s};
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
  cluster c{3};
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

TEST_CASE("a drained node is removed once it holds nothing, also if it is dead") {
  cluster c{4};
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
  cluster c{3};
  REQUIRE(c.put("users").code == errc::ok);
  add_observer(c.record, 4);
  c.publish();
  CHECK(c.drain("n4").body.view() == node_is_drained);
  c.pass(100ms);
  CHECK(c.targets_on(4) == 0);
}

TEST_CASE("more replicas cannot count on a node that is being drained") {
  cluster c{4};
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
  cluster c{3, settings};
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
  cluster c{5};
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
  cluster c{3};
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
  cluster c{5, settings};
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
  cluster old{3};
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
  set_room({299, 9});
  c.prepare();
  CHECK(c.settings().shards() == 3);
  CHECK(c.status().split.blocked);
  CHECK(has(c.status().split.why, "n2 needs disk space"));
  CHECK(has(c.status().split.why, "disk reserve"));
  set_room({300, 9});
  CHECK(c.settings().shards() == 6);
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

}  // namespace quorate::testing::planner_test
