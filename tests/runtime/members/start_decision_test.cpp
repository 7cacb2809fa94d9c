// SPDX-License-Identifier: BSD-3-Clause
// What the startup model leaves out: nodes without a vote, and --join with several addresses.
#include "runtime/members/start_decision.hpp"

#include "runtime/members/epoch_record.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::start_decision_test {

namespace {

/// The record after the non-voting node n2 has been admitted with this ID, which is also its disk.
wire::Epoch with_observer(std::uint32_t id) {
  auto record = founding_epoch({{node_id{1}, "n1", disk_id{1}}}, "raft", {});
  *record.add_observers()->mutable_node() = to_wire({node_id{id}, "n2", disk_id{id}});
  record.set_next_node(id + 1);
  return record;
}

}  // namespace

TEST_CASE("a --join that has stayed on the command line is no request to follow a recovery") {
  peer_report recovered{"n1", "a:1", true, peer_report::finding::running};
  recovered.lineage.set_recoveries(1);
  recovered.lineage.set_id(7);
  recovered.record = with_observer(2);
  recovered.record.set_level(level_newest);
  recovered.voters_up = {{"n1", disk_id{1}}};
  const auto follows = [&](const std::string& join, bool is_spent) {
    const start_state self{
        .name = "n3", .disk = disk_id{3}, .phase = wire::Hello::FOUNDED, .join_is_spent = is_spent};
    return decide_start({.join = join}, self, {&recovered, 1}).what == start_decision::action::adopt_history;
  };
  CHECK(follows("a:1", false));
  CHECK_FALSE(follows("a:1", true));
  CHECK(follows("a:1,b:1", false));
  CHECK_FALSE(follows("a:1,b:1", true));
}

TEST_CASE("a node sets its data aside only for a disk that was admitted after its own") {
  const start_flags flags{.automatic = true, .votes = false};
  const start_state self{
      .name = "n2", .disk = disk_id{3}, .phase = wire::Hello::FOUNDED, .record = with_observer(3)};
  std::vector<peer_report> peers;
  for (const auto id : {2U, 3U, 4U}) {
    peers.push_back({.name = "peer",
                     .address = "peer",
                     .what = peer_report::finding::running,
                     .record = with_observer(id)});
    CHECK(decide_start(flags, self, peers).what ==
          (id == 4 ? start_decision::action::set_aside : start_decision::action::run));
  }
}

}  // namespace quorate::testing::start_decision_test
