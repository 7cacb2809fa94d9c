// SPDX-License-Identifier: BSD-3-Clause
// The rule for replicas that serve, and what follows from it for readiness and for changes of the nodes.
#include "runtime/shards/shard_health.hpp"

#include "runtime/observe/health_checks.hpp"
#include "runtime/shards/drain_cancellation.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/membership_guard.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

namespace quorate::testing::shard_health_test {

using namespace map_fixture;
using enum replica_state;

namespace {

/// Five nodes, and one shard whose replicas all serve.
struct judged_map : stored_map {
  explicit judged_map(const ids& members = {1, 2, 3}) : stored_map(5) {
    REQUIRE(run(creation("users", {members})) == errc::ok);
    for (std::uint32_t node = 1; node <= 5; ++node)
      reports[node_id{node}] = std::make_shared<const node_report>();
    for (const auto node : members)
      report(node, {serving});
  }
  void report(std::uint32_t node, const replica_report& replica) {
    reports[node_id{node}] =
        std::make_shared<const node_report>(node_report{{{group_id{row("users")->group()}, replica}}});
  }
  void lose(const ids& nodes) { REQUIRE(run(unheard(*map, nodes)) == errc::ok); }
  /// Node 9 takes the name and the seat of n3.
  void replace_n3() {
    record.mutable_members(2)->set_id(9);
    record.set_next_node(10);
    reports[node_id{9}] = std::make_shared<const node_report>();
  }
  [[nodiscard]] shard_view view() const {
    return {map, std::make_shared<const wire::Epoch>(record), nullptr, local, true, {}, reports};
  }
  [[nodiscard]] shard_placement shard() const { return status_of(*map->find("users"), view()).shards.at(0); }
  [[nodiscard]] bool is_ready(std::uint32_t node) const {
    const auto current = view();
    return shard_readiness(&current, node_id{node}).fault.empty();
  }
  [[nodiscard]] std::size_t awaited(std::uint32_t node, awaited_by purpose) const {
    return replicas_awaited(view(), node_id{node}, purpose).count;
  }
  /// Whether the node passes /readyz?shards=rollout.
  [[nodiscard]] bool is_in_service(std::uint32_t node) {
    const auto current = view();
    const auto check = probes[node].check(&current, node_id{node});
    return check.fault.empty() || check.shared;
  }

  std::map<std::uint32_t, shard_probe> probes;
  health_by_node local;
  reports_by_node reports;
};

}  // namespace

TEST_CASE("a rollout waits for a joining node's vote, but not for a node that will have none") {
  for (const auto purpose : {wire::Observer::JOINING, wire::Observer::PERMANENT, wire::Observer::STANDBY}) {
    judged_map m;
    m.record.mutable_observers(0)->set_purpose(purpose);
    CHECK(m.is_ready(4) == (purpose != wire::Observer::JOINING));
  }
}

TEST_CASE("a node that the map still shows as receiving a shard is not waited for once it is a member") {
  judged_map m;
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 4})) == errc::ok);
  CHECK(m.shard().why == "copying to n4");
  for (const std::uint32_t node : {1, 2, 4})
    m.report(node, {serving, epoch_id{1}, {node_id{1}, node_id{2}, node_id{4}}});
  CHECK(m.shard().why == "beginning a new epoch");
}

TEST_CASE("a shard is available if a majority can vote, and restorable unless it repairs itself") {
  struct example {
    std::vector<replica_state> states;
    bool available;
    bool restorable;
  };
  for (const auto& one : {example{{serving, serving, stopped}, true, false},
                          example{{starting, catching_up, stopped}, true, false},
                          example{{serving, quarantined, quarantined}, false, false},
                          example{{serving, stopped, stopped}, false, true},
                          example{{quarantined, quarantined, quarantined}, false, true}}) {
    judged_map m;
    for (std::uint32_t node = 1; node <= 3; ++node)
      m.report(node, {one.states[node - 1]});
    const auto shard = m.shard();
    INFO(shard.why);
    CHECK(shard.available == one.available);
    CHECK(shard.health.restorable == one.restorable);
    CHECK_FALSE(shard.stable);
  }
}

TEST_CASE("a node that only this one cannot reach does not make a shard restorable") {
  judged_map m{{4}};
  m.local[node_id{4}].reachable = false;
  CHECK(m.shard().health.serving() == 0);
  CHECK_FALSE(m.shard().health.restorable);
  m.lose({4});
  CHECK(m.shard().health.restorable);
}

TEST_CASE("a lost node that this one has just begun to watch does not count toward a majority") {
  judged_map m{{3, 4, 5}};
  m.lose({4, 5});
  m.local[node_id{4}].reachable = true;
  CHECK(m.shard().health.restorable);

  judged_map voter{{3}};
  voter.lose({3});
  voter.local[node_id{3}].reachable = true;
  CHECK(voter.shard().available);
  voter.reports.erase(node_id{3});
  CHECK(voter.shard().health.restorable);
}

TEST_CASE("a shard is judged by its newest epoch, which the map may never learn") {
  judged_map m;
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {3})) == errc::ok);
  m.lose({3});
  CHECK(m.shard().available);
  CHECK(m.shard().why == "waiting for n3 to become reachable");
  m.report(1, {copying, epoch_id{1}, {node_id{3}}});
  CHECK(m.shard().members == std::vector<std::string>{"n3"});
  CHECK(m.shard().health.restorable);
}

TEST_CASE("a shard has the largest figures of the replicas that serve") {
  judged_map m;
  m.report(1, {serving, {}, {}, {100, 7, 3}});
  m.report(2, {serving, {}, {}, {120, 6, 3}});
  m.report(3, {quarantined, {}, {}, {999, 99, 9}});
  CHECK(m.shard().health.load == shard_load{120, 7, 3});
}

TEST_CASE("a reachable node of an earlier version is taken to serve") {
  judged_map m;
  m.reports.clear();
  CHECK(m.shard().health.serving() == 3);
}

TEST_CASE("a replaced node is ready once its predecessor's replicas have been rebuilt") {
  judged_map m;
  m.replace_n3();
  CHECK(m.shard().health.serving() == 2);
  CHECK_FALSE(m.is_ready(9));
  CHECK(m.is_ready(1));
  SUBCASE("on it") {
    REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 9})) == errc::ok);
    m.report(9, {copying});
    CHECK_FALSE(m.is_ready(9));
    REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
    CHECK_FALSE(m.is_ready(9));
    m.report(9, {serving, epoch_id{1}});
    CHECK(m.is_ready(9));
  }
  SUBCASE("on another node") {
    REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 4})) == errc::ok);
    CHECK_FALSE(m.is_ready(9));
    REQUIRE(m.run(finishing(*m.row("users"))) == errc::ok);
    CHECK(m.is_ready(9));
  }
  SUBCASE("a shard without a majority holds up the replacement, but not readiness") {
    m.lose({2});
    CHECK(m.is_ready(9));
    CHECK(m.awaited(9, awaited_by::replacement) == 1);
    CHECK(m.awaited(9, awaited_by::forced_replacement) == 0);
  }
}

TEST_CASE("copies to most nodes do not make them all unready") {
  judged_map m{{1}};
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2})) == errc::ok);
  CHECK_FALSE(m.is_ready(2));
  REQUIRE(m.run(moving(*m.map, *m.row("users"), {1, 2, 3, 4, 5})) == errc::ok);
  CHECK(m.is_ready(2));
}

TEST_CASE("lag that most nodes share takes only a restarted node out of service") {
  judged_map m;
  for (std::uint32_t node = 1; node <= 3; ++node)
    REQUIRE(m.is_in_service(node));
  m.report(1, {catching_up});
  CHECK_FALSE(m.is_in_service(1));
  m.report(2, {catching_up});
  m.report(3, {starting});
  for (std::uint32_t node = 1; node <= 3; ++node) {
    CHECK(m.is_in_service(node));
    CHECK_FALSE(m.is_ready(node));
  }
  m.probes.erase(3);
  CHECK_FALSE(m.is_in_service(3));
}

TEST_CASE("while most disks are full, a restarted node waits only for the replicas that can run") {
  judged_map m;
  m.local[node_id{1}] = {true, false, disk_level::full};
  m.report(1, {stopped});
  CHECK_FALSE(m.is_in_service(1));
  m.local[node_id{2}] = m.local[node_id{1}];
  m.probes.clear();
  CHECK(m.is_in_service(1));
  m.report(2, {catching_up});
  CHECK_FALSE(m.is_in_service(2));
}

TEST_CASE("a node without a majority does not count as caught up") {
  judged_map m;
  m.report(1, {starting});
  m.report(2, {catching_up});
  auto isolated = m.view();
  isolated.majority = false;
  isolated.health = {{node_id{2}, {}}, {node_id{3}, {}}};
  REQUIRE(m.probes[1].check(&isolated, node_id{1}).fault.empty());
  CHECK_FALSE(m.is_in_service(1));
}

TEST_CASE("a disk is not given up while a shard needs it for its majority") {
  const std::set leaving{node_id{3}};
  judged_map m;
  CHECK_FALSE(majority_at_risk(m.view(), leaving));
  m.report(2, {quarantined});
  CHECK_FALSE(majority_at_risk(m.view(), leaving).value().lasting);
  judged_map single{{3}};
  CHECK(majority_at_risk(single.view(), leaving).value().lasting);
  CHECK_FALSE(majority_at_risk(single.view(), {node_id{2}}));
}

TEST_CASE("from level 6 on, a drain can be cancelled, and its removal is then refused") {
  judged_map m;
  REQUIRE(m.run(draining(*m.map, 5)) == errc::ok);
  shards::Command cancel;
  cancel.mutable_undrain()->add_nodes(5);
  CHECK(m.run(cancel) == errc::invalid_command);
  CHECK(m.map->is_draining(node_id{5}));

  m.record.set_level(drain_cancellation_level);
  wire::Change removal;
  removal.set_drained(true);
  const auto refusal = [&] {
    return check_drain_stands(*m.map, removal.SerializeAsString(), m.record, record_of(4));
  };
  CHECK_FALSE(refusal());
  CHECK(m.run(cancel) == errc::ok);
  CHECK(m.run(cancel) == errc::ok);
  CHECK_FALSE(m.map->is_draining(node_id{5}));
  CHECK(refusal().value().code == errc::precondition_failed);
}

}  // namespace quorate::testing::shard_health_test
