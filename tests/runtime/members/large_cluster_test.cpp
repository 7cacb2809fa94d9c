// SPDX-License-Identifier: BSD-3-Clause
// The limit on nodes, and the heartbeats of a large cluster.
#include "actors/limits.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/membership.hpp"
#include "tests/harness/core/lone_role.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::large_cluster_test {

namespace {

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n4{4};

member numbered(std::uint32_t id) {
  return {node_id{id}, "n" + std::to_string(id), disk_id{id}};
}

/// Three members, and observers from ID 4 on.
wire::Epoch record_with(std::uint32_t level, std::uint32_t observers) {
  auto record = founding_epoch({numbered(1), numbered(2), numbered(3)}, "paxos", {});
  record.set_level(level);
  for (std::uint32_t id = 4; id < 4 + observers; ++id)
    *record.add_observers()->mutable_node() = to_wire(numbered(id));
  record.set_next_node(4 + observers);
  return record;
}

change_result admit_one(const wire::Epoch& record, wire::Observer::Purpose purpose) {
  wire::Change change;
  change.set_kind(wire::Change::ADMIT);
  *change.mutable_node()->mutable_node() = to_wire(numbered(5'000));
  change.mutable_node()->set_purpose(purpose);
  return execute_change(record, change.SerializeAsString(), log_index{1});
}

/// The membership role of one node among three members and 100 observers.
struct large_node : lone_role<membership> {
  explicit large_node(node_id self) : lone_role(setup_of(self)) { start(); }

  static membership_setup setup_of(node_id self) {
    const auto record = record_with(5, 100);
    membership_setup setup{members_of(record), self, 100ms, 1s};
    setup.boot = boot_id{1};
    setup.newest = {epoch_id{0}, members_of(record), observers_of(record), true};
    setup.reports_health = true;
    return setup;
  }

  /// Runs heartbeat intervals, and returns the heartbeats by receiver.
  std::map<node_id, std::vector<wire::Heartbeat>> run(int ticks) {
    std::map<node_id, std::vector<wire::Heartbeat>> all;
    for (; ticks > 0; --ticks) {
      pass(100ms);
      tick();
      role.verify();
      for (const auto& e : effects())
        if (const auto* send = std::get_if<send_effect>(&e))
          if (const auto* beat = send->message.get<wire::Heartbeat>())
            for (const auto to : send->to)
              all[to].push_back(*beat);
      for (const auto& changed : sent<health_changed>())
        health = changed.nodes;
    }
    return all;
  }

  health_by_node health;
};

wire::Heartbeat heartbeat_for(node_id receiver, std::uint32_t interval_ms) {
  wire::Heartbeat beat;
  beat.set_boot(1);
  beat.set_partial(true);
  beat.set_interval_ms(interval_ms);
  beat.add_hears(receiver.value);
  return beat;
}

}  // namespace

TEST_CASE("a cluster admits 64 non-voting nodes below level 5, and 1,024 from then on") {
  for (const auto& [level, limit] : {std::pair{3U, 64U}, std::pair{4U, 64U}, std::pair{5U, 1'024U}}) {
    CHECK(admit_one(record_with(level, limit - 1), wire::Observer::PERMANENT).code == errc::ok);
    const auto refused = admit_one(record_with(level, limit), wire::Observer::PERMANENT);
    CHECK(refused.code == errc::bad_members);
    CHECK(refused.body == "there are " + std::to_string(limit) + " observers, and more cannot be");
    CHECK_FALSE(refused.record);
  }
}

TEST_CASE("a full cluster at level 5 still admits nodes that are to vote") {
  CHECK(admit_one(record_with(4, 64), wire::Observer::JOINING).code == errc::bad_members);
  CHECK(admit_one(record_with(5, 1'032), wire::Observer::JOINING).code == errc::ok);
  CHECK(admit_one(record_with(5, 1'033), wire::Observer::JOINING).code == errc::bad_members);
}

TEST_CASE("a cluster is large from level 5 and 17 non-voting nodes on") {
  CHECK_FALSE(is_large_cluster(record_with(4, 64)));
  CHECK_FALSE(is_large_cluster(record_with(5, 16)));
  CHECK(is_large_cluster(record_with(5, 17)));
}

TEST_CASE("in a large cluster, only members send each other more than one heartbeat a second") {
  large_node voter{n1};
  for (std::uint32_t id = 4; id < 104; ++id)
    voter.on(node_id{id}, heartbeat_for(n1, 1'000));
  // A node that has just appeared need not wait for its turn.
  CHECK(voter.run(1).size() == 102);
  for (const auto& entry : voter.run(10)) {
    const auto& beats = entry.second;
    const auto to_member = entry.first.value <= 3;
    CHECK(beats.size() == (to_member ? 10 : 1));
    CHECK(beats.back().interval_ms() == (to_member ? 0 : 1'000));
    CHECK(beats.back().hears_size() == (to_member ? 0 : 1));
    CHECK(beats.back().ByteSizeLong() < 64);
  }

  large_node observer{n4};
  observer.on(n4, shard_peers{{node_id{50}}});
  observer.run(1);
  const auto sent = observer.run(10);
  CHECK(sent.size() == 4);
  for (const auto id : {1U, 2U, 3U, 50U})
    CHECK(sent.at(node_id{id}).size() == 1);
}

TEST_CASE("a node is suspected by the interval that its own heartbeats state") {
  large_node voter{n1};
  constexpr node_id behind{5};
  voter.on(n4, heartbeat_for(n1, 1'000));
  voter.on(behind, heartbeat_for(n1, 0));
  voter.run(10);
  CHECK_FALSE(voter.health.at(behind).reachable);
  voter.run(19);
  CHECK(voter.health.at(n4).reachable);
  voter.run(1);
  CHECK_FALSE(voter.health.at(n4).reachable);
}

TEST_CASE("an observer is unheard only if a majority of the members reports it") {
  large_node voter{n1};
  // Nodes are not reported before their first heartbeat is overdue.
  CHECK(voter.run(1).at(n2).back().unheard_size() == 2);
  CHECK(voter.run(30).at(n2).back().unheard_size() == 102);
  auto from_member = heartbeat_for(n1, 0);
  from_member.add_unheard(n4.value);
  voter.on(n2, from_member);
  for (const auto& changed : voter.sent<health_changed>())
    voter.health = changed.nodes;
  CHECK(voter.health.at(n4).unheard);
  CHECK_FALSE(voter.health.at(node_id{5}).unheard);
}

}  // namespace quorate::testing::large_cluster_test
