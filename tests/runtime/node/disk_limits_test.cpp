// SPDX-License-Identifier: BSD-3-Clause
// What a node takes from its peers while its disk hangs or is full.
#include "runtime/node/journal_backlog.hpp"
#include "runtime/node/log_pause.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::disk_limits_test {

constexpr std::uint64_t mib = 1U << 20;

int admitted(journal_backlog& backlog, std::size_t bytes) {
  auto count = 0;
  for (auto i = 0; i < 10'000; ++i)
    count += backlog.admit(bytes) ? 1 : 0;
  return count;
}

TEST_CASE("messages are limited until the journal has worked them off") {
  journal_backlog backlog{4 * mib};
  CHECK(admitted(backlog, mib) == 10'000);
  backlog.commit_begins(true);
  CHECK(admitted(backlog, mib) == 4);
  for (const auto takes_all : {false, true}) {
    backlog.commit_ends(false);
    CHECK(backlog.is_full());
    backlog.commit_begins(takes_all);
  }
  backlog.commit_ends(false);
  CHECK(admitted(backlog, 0) == 8'192);
  backlog.commit_begins(false);
  backlog.commit_ends(true);
  CHECK(!backlog.is_full());
}

/// The first of three members, at index 100, with a reserve and a state of 64 MiB.
struct full_member : log_pause {
  full_member() {
    others_at(0);
    third_is(true, disk_level::roomy);
  }
  void others_at(std::uint64_t index, std::uint64_t flushed = 0) {
    const auto record = std::make_shared<wire::Epoch>();
    for (const auto id : {1U, 2U, 3U})
      record->add_members()->set_id(id);
    replica_stats stats;
    stats.next = 100;
    stats.others[node_id{2}] = index;
    stats.epoch = record;
    on(stats, log_index{flushed});
  }
  void third_is(bool reachable, disk_level disk) {
    connectivity seen;
    seen.disk = disk_level::full;
    seen.peers[node_id{2}].reachable = true;
    seen.peers[node_id{3}].reachable = reachable;
    seen.peers[node_id{3}].disk = disk;
    on(seen);
  }
  bool pauses_at(std::uint64_t free_mib, bool holds_shards = false) {
    on(disk_space{free_mib * mib, free_mib * mib, 64 * mib, 0, 64 * mib}, holds_shards);
    return paused();
  }
};

TEST_CASE("group 0 pauses at half of the reserve, and later on a node with shards") {
  full_member node;
  CHECK(!node.pauses_at(32));
  CHECK(node.pauses_at(31));
  CHECK(node.pauses_at(35));
  CHECK(node.snapshot_bytes_max() == 63 * mib);
  CHECK(!node.pauses_at(36));
  CHECK(!node.snapshot_bytes_max());
  CHECK(!node.pauses_at(16, true));
  CHECK(node.pauses_at(15, true));
}

TEST_CASE("group 0 pauses above the floor while the messages that it has admitted could fill the disk") {
  full_member node;
  REQUIRE(!node.pauses_at(40));
  auto admitted_mib = 0;
  for (auto report = 0; report < 20; ++report) {
    for (auto i = 0; i < 50; ++i) {
      node.on(log_pause::admitted{mib});
      admitted_mib += node.paused() ? 0 : 1;
    }
    CHECK(admitted_mib <= (report == 0 ? 13 : 25));
    node.others_at(500);
  }
  REQUIRE(node.paused());
  SUBCASE("it resumes after a flush") {
    node.others_at(500, 100);
  }
  SUBCASE("it resumes if the messages leave too little for a flush") {
    for (auto report = 0; report < 150; ++report)
      node.others_at(500);
  }
  CHECK(!node.paused());
}

TEST_CASE("with very little space, the protocol gets large messages only after the node has caught up") {
  full_member node;
  node.others_at(500);
  REQUIRE(!node.pauses_at(192));
  CHECK(!node.keeps_from_protocol(mib));
  REQUIRE(!node.pauses_at(40));
  CHECK(node.keeps_from_protocol(mib));
  CHECK(!node.keeps_from_protocol(100));
  node.others_at(101);
  CHECK(!node.keeps_from_protocol(mib));
  REQUIRE(node.pauses_at(31));
  CHECK(node.keeps_from_protocol(100));
}

TEST_CASE("a member that the majority needs pauses only while it has no room to catch up") {
  full_member node;
  REQUIRE(node.pauses_at(31));
  node.others_at(500);
  SUBCASE("another member is down") {
    node.third_is(false, disk_level::roomy);
  }
  SUBCASE("another member is full") {
    node.third_is(true, disk_level::full);
  }
  CHECK(!node.paused());
  CHECK(node.pauses_at(15));
  node.others_at(101);
  CHECK(!node.pauses_at(1));
  node.others_at(500);
  CHECK(!node.paused());
}

}  // namespace quorate::testing::disk_limits_test
