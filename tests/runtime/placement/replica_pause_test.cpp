// SPDX-License-Identifier: BSD-3-Clause
// A replica on a full disk pauses unless its shard needs it, and a copy that did not fit is not repeated at once.
#include "runtime/placement/replica_pause.hpp"

#include "runtime/placement/move_history.hpp"
#include "runtime/shards/shard_room.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replica_pause_test {

namespace {

using namespace std::chrono_literals;

constexpr group_id group{7};
constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};

/// A row in epoch 1. It is stable if `target` has the same nodes as `members`.
shards::Shard row_of(const std::set<std::uint32_t>& members, const std::set<std::uint32_t>& target) {
  shards::Shard row;
  row.set_keyspace("k");
  row.set_group(group.value);
  row.set_stable_epoch(1);
  row.set_plan(members == target ? 0 : 1);
  auto holders = members;
  holders.insert(target.begin(), target.end());
  for (const auto id : members)
    row.add_stable_members(id);
  for (const auto id : target)
    row.add_target()->set_id(id);
  for (const auto id : holders)
    row.add_holders()->set_id(id);
  return row;
}

/// The replica on n1, whose disk is just below its reserve.
struct full_node {
  shards::Shard row = row_of({1, 2, 3}, {1, 2, 3});
  shard_progress progress = {};
  health_changed peers = {};
  disk_measured disk{disk_level::full, 1'000, 1'024};
  replica_pause pause = {};

  void report(node_id node, const replica_report& replica) {
    peers.reports[node] = std::make_shared<const node_report>(node_report{{{group, replica}}});
  }
  void report_bytes(node_id node, std::uint64_t bytes) {
    report(node, {replica_state::serving, epoch_id{1}, {}, {bytes}});
  }
  bool is_paused() {
    pause.update({n1, row, &progress, peers, disk});
    return pause.paused();
  }
};

}  // namespace

TEST_CASE("a member pauses only while the others are a majority with room") {
  full_node f;
  CHECK(f.is_paused());
  SUBCASE("another is unreachable") {
    f.peers.nodes[n2] = {false};
  }
  SUBCASE("another is full") {
    f.peers.nodes[n2] = {true, false, disk_level::full};
  }
  SUBCASE("another is quarantined") {
    f.report(n2, {replica_state::quarantined});
  }
  SUBCASE("it is the only member") {
    f.row = row_of({1}, {2});
  }
  SUBCASE("its disk has room again") {
    f.disk = {};
  }
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("a member without room even for deletes leaves them to a majority that has it") {
  full_node f;
  f.disk.level = disk_level::spent;
  f.peers.nodes[n2] = {true, false, disk_level::full};
  CHECK(f.is_paused());
  f.peers.nodes[n2].disk = disk_level::spent;
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("a copy pauses, unless it may have become the shard's only member") {
  full_node f;
  f.row = row_of({2}, {1});
  CHECK_FALSE(f.is_paused());  // n2 sends no reports
  f.report_bytes(n2, 10);
  CHECK(f.is_paused());
  f.report(n2, {replica_state::copying, epoch_id{2}, {n1}});
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("the source of a move runs until the new members have begun their epoch") {
  full_node f;
  f.row = row_of({1}, {2});
  f.progress.epoch = epoch_id{2};
  f.progress.members = {n2};
  f.report_bytes(n2, 10);
  CHECK_FALSE(f.is_paused());
  f.report(n2, {replica_state::serving, epoch_id{2}, {n2}});
  CHECK(f.is_paused());
}

TEST_CASE("a member that is needed again catches up with at most half of the reserve") {
  full_node f;
  f.report_bytes(n3, 5'000);
  REQUIRE(f.is_paused());
  f.peers.nodes[n2] = {false};
  f.report_bytes(n3, 5'300);
  CHECK(f.is_paused());
  f.report_bytes(n3, 5'200);
  CHECK_FALSE(f.is_paused());
  f.disk.free_bytes = 500;
  CHECK_FALSE(f.is_paused());
  f.progress.behind = true;
  CHECK(f.is_paused());
  f.disk.free_bytes = 520;
  CHECK(f.is_paused());
  f.disk.free_bytes = 600;
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("a replica resumes on a disk that has room again only if what it has missed fits, or its vote is "
          "needed") {
  full_node f;
  f.report_bytes(n3, 5'000);
  REQUIRE(f.is_paused());
  f.report_bytes(n3, 9'000);
  f.disk = {};
  const auto report_room = [&](std::uint64_t free) {
    f.peers.reports[n1] = std::make_shared<const node_report>(node_report{{}, {free}});
  };
  report_room(3'400);
  CHECK(f.is_paused());
  SUBCASE("it fits") {
    report_room(3'500);
  }
  SUBCASE("it is needed") {
    f.peers.nodes[n2] = {false};
  }
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("writes that a replica has executed do not count as missed, however late the others report them") {
  full_node f;
  f.report_bytes(n3, 5'000);
  REQUIRE(f.is_paused());
  f.peers.nodes[n2] = {false};
  f.report_bytes(n3, 9'000);
  f.disk.store_bytes[group] = 8'900;
  CHECK_FALSE(f.is_paused());
}

TEST_CASE("each copy that fills its destination bars that node for longer") {
  shards::Keyspace keyspace;
  keyspace.set_name("k");
  shard_view view;
  view.map = std::make_shared<const shard_map>(
      shard_map::of(1, {{keyspace, {std::make_shared<const shards::Shard>(row_of({2}, {1}))}}}));
  view.health[n1] = {true, false, disk_level::full};
  move_history history;
  time_point now{};
  auto before_the_move = view;
  before_the_move.map = std::make_shared<const shard_map>();
  history.observe(before_the_move, now);
  now = history.expire(now);
  for (const duration bar : {5s, 20s, 80s}) {
    history.observe(view, now);
    history.observe(view, now);
    CHECK(history.expire(now) == now + bar);
    CHECK(history.barred(group) == std::set{n1});
    now += bar;
    CHECK(history.expire(now) == time_point::max());
    CHECK(history.barred(group).empty());
  }
}

TEST_CASE("sizes and members come from an epoch that the map has missed") {
  // The map still shows the move from n2 and n4 to n1 and n3, which has happened.
  const auto row = row_of({2, 4}, {1, 3});
  const auto member_with = [](std::uint64_t bytes) {
    return replica_report{replica_state::serving, epoch_id{2}, {n1, n3}, {bytes}};
  };
  full_node f{row};
  f.report(n2, {replica_state::copying, epoch_id{1}, {}, {100}});
  f.report(n3, member_with(5'000));
  SUBCASE("the size of the shard") {
    CHECK(shard_bytes(row, f.peers.reports) == 5'000);
  }
  SUBCASE("a member on a full disk is no failed copy") {
    shard_view view;
    view.map = std::make_shared<const shard_map>(
        shard_map::of(1, {{{}, {std::make_shared<const shards::Shard>(row)}}}));
    view.health[n1] = {true, false, disk_level::full};
    view.reports = f.peers.reports;
    move_history history;
    history.observe(view, {});
    CHECK(history.barred(group).empty());
  }
  SUBCASE("what a paused member has missed") {
    constexpr node_id n5{5};
    f.row = row_of({1, 2, 4}, {1, 3, 5});
    const auto grow_to = [&](std::uint64_t bytes) {
      for (const auto node : {n3, n5})
        f.report(node, {replica_state::serving, epoch_id{2}, {n1, n3, n5}, {bytes}});
    };
    grow_to(5'000);
    REQUIRE(f.is_paused());
    grow_to(9'000);
    f.peers.nodes[n5] = {false};
    CHECK(f.is_paused());
  }
}

TEST_CASE("a copy fails when it stands still and the rest does not fit") {
  shard_view view;
  view.map = std::make_shared<const shard_map>(
      shard_map::of(1, {{{}, {std::make_shared<const shards::Shard>(row_of({2}, {1}))}}}));
  move_history history;
  time_point now{};
  const auto is_barred_after = [&](std::uint64_t copied, std::uint64_t free) {
    const auto report = [](replica_state state, std::uint64_t bytes, node_room room) {
      return std::make_shared<const node_report>(node_report{{{group, {state, {}, {}, {bytes}}}}, room});
    };
    view.reports = {{n1, report(replica_state::copying, copied, {free})},
                    {n2, report(replica_state::serving, 1'000, {})}};
    now += move_history::stall_max;
    history.observe_copies(view, now);
    return history.barred(group).contains(n1);
  };
  CHECK_FALSE(is_barred_after(100, 900));
  CHECK_FALSE(is_barred_after(100, 900));
  CHECK_FALSE(is_barred_after(200, 0));
  CHECK_FALSE(is_barred_after(300, 0));
  CHECK(is_barred_after(300, 0));
}

}  // namespace quorate::testing::replica_pause_test
