// SPDX-License-Identifier: BSD-3-Clause
// What each kind of reconfiguration request means for a cluster of three.
#include "runtime/replica/reconfiguration_planner.hpp"

#include "runtime/members/epoch_record.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::reconfiguration_planner_test {

namespace {

using namespace std::chrono_literals;
using kind = cluster_wish::kind;
using ids = std::vector<std::uint32_t>;

cluster_wish request_for(kind what, const std::string& name) {
  return {.what = what, .node = {{}, name, {}}};
}

/// Members n1, n2 and n3, and the observer n4.
struct fixture {
  fixture() { *record.add_observers()->mutable_node() = to_wire({node_id{4}, "n4", disk_id{14}}); }

  [[nodiscard]] reconfiguration_plan plan(const cluster_wish& request) const {
    return std::get<reconfiguration_plan>(planner.plan(request, record, now));
  }
  [[nodiscard]] errc error(const cluster_wish& request) const {
    return std::get<failure>(planner.plan(request, record, now)).code;
  }

  wire::Epoch record = founding_epoch(
      {{node_id{1}, "n1", disk_id{11}}, {node_id{2}, "n2", disk_id{12}}, {node_id{3}, "n3", disk_id{13}}},
      "paxos", {});
  peer_progress peers{node_id{1}, {node_id{1}, node_id{2}, node_id{3}}};
  reconfiguration_planner planner{
      {.id = node_id{1}, .name = "n1", .disk = {}, .level = level_newest, .protocols = {"mencius", "paxos"}}};
  time_point now{};
};

}  // namespace

TEST_CASE("planner: a new node is admitted first, and only while it keeps asking to join") {
  fixture f;
  const auto add = request_for(kind::add, "n5");
  CHECK(f.error(add) == errc::not_following);
  f.planner.met({{}, "n5", disk_id{15}}, f.now);
  const auto change = f.plan(add).next_change({}, f.peers);
  CHECK(change.kind() == wire::Change::ADMIT);
  CHECK(change.node().node().disk() == 15);
  f.now += reconfiguration_planner::present_for + 1ms;
  CHECK(f.error(add) == errc::not_following);
}

TEST_CASE("planner: an observer is promoted by a change that is valid for one epoch") {
  fixture f;
  f.peers.heard(node_id{4}, log_index{9}, log_index{8}, false);
  const auto plan = f.plan(request_for(kind::add, "n4"));
  CHECK(plan.members == ids{1, 2, 3, 4});
  CHECK_FALSE(plan.is_reached(f.record));
  const auto change = plan.next_change(epoch_id{6}, f.peers);
  CHECK(change.kind() == wire::Change::RECONFIGURE);
  CHECK(change.expect() == 6);
  CHECK(change.seats(3).durable() == 8);
}

TEST_CASE("planner: a request for the current configuration is reached already") {
  const fixture f;
  CHECK(f.plan(request_for(kind::add, "n1")).is_reached(f.record));
  CHECK(f.plan({.what = kind::members, .names = {"n3", "n1", "n2"}}).is_reached(f.record));
  CHECK(f.plan({.what = kind::protocol, .protocol = "paxos"}).is_reached(f.record));
  CHECK_FALSE(f.plan({.what = kind::protocol, .protocol = "mencius"}).is_reached(f.record));
}

TEST_CASE("planner: a removal can be repeated after it has finished") {
  fixture f;
  const auto remove = request_for(kind::remove, "n3");
  CHECK(f.plan(remove).members == ids{1, 2});
  CHECK(f.plan(request_for(kind::remove, "n4")).next_change({}, f.peers).kind() == wire::Change::DISMISS);
  const auto before = f.record;
  f.record.mutable_members()->RemoveLast();
  CHECK(f.error(remove) == errc::no_such_node);
  f.planner.epoch_changed(before, f.record);
  CHECK(f.plan(remove).is_reached(f.record));
}

TEST_CASE("planner: impossible requests are rejected") {
  const fixture f;
  CHECK(f.error({.what = kind::members, .names = {"n1", "n2", "n1"}}) == errc::bad_members);
  CHECK(f.error({.what = kind::add, .node = {{}, "n2", disk_id{99}}}) == errc::name_in_use);
  CHECK(f.error(request_for(kind::replace, "n2")) == errc::not_following);
  CHECK(f.error(request_for(kind::replace, "n9")) == errc::no_such_node);
  CHECK(f.error({.what = kind::protocol, .protocol = "raft"}) == errc::unknown_protocol);
  CHECK(f.error({.what = kind::level, .level = level_newest + 1}) == errc::not_spoken);
}

}  // namespace quorate::testing::reconfiguration_planner_test
