// SPDX-License-Identifier: BSD-3-Clause
// A shard follows its plans in order, and adds only nodes that have saved the assignment.
#include "runtime/replica/shard_mover.hpp"

#include "runtime/members/epoch_record.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::shard_mover_test {

namespace {

using namespace std::chrono_literals;

member node_number(std::uint32_t id) {
  return {node_id{id}, "n" + std::to_string(id), disk_id{id}};
}

/// Plan 7 moves a shard of nodes 1, 2 and 3, which is at index 100, from node 3 to node 4.
struct move {
  explicit move(std::uint32_t self = 1)
      : mover(node_id{self}), peers(node_id{self}, {node_id{1}, node_id{2}, node_id{3}}) {
    record.set_plan(5);
    row->set_plan(7);
    row->set_protocol("paxos");
    for (const std::uint32_t id : {1U, 2U, 4U})
      *row->add_target() = to_wire(node_number(id));
    hear(1, 100, 7);
    hear(2, 100, 7);
  }
  void hear(std::uint32_t node, std::uint64_t index, std::uint64_t assigned) {
    wire::Applied msg;
    msg.set_assigned(assigned);
    mover.heard(node_id{node}, msg);
    peers.heard(node_id{node}, log_index{index}, log_index{index}, false);
    peers.heard_now(node_id{node}, now);
  }
  [[nodiscard]] std::optional<wire::Change> step() {
    return mover.next_change({row, unreachable, 0}, record, log_index{100}, peers, now);
  }
  void answer(node_id node, std::uint64_t probe, bool quarantined = false) {
    wire::Applied msg;
    msg.set_answer(probe);
    msg.set_quarantined(quarantined);
    mover.heard(node, msg);
  }
  /// All nodes answer a probe at once.
  [[nodiscard]] std::optional<wire::Change> next() {
    auto change = step();
    const auto probe = mover.take_probe();
    if (!probe)
      return change;
    for (const auto node : probe->to)
      answer(node, probe->id);
    return step();
  }

  shard_mover mover;
  peer_progress peers;
  wire::Epoch record = founding_epoch({node_number(1), node_number(2), node_number(3)}, "paxos", {});
  std::shared_ptr<shards::Shard> row = std::make_shared<shards::Shard>();
  std::set<node_id> unreachable;
  time_point now = 10s;
};

}  // namespace

TEST_CASE("a node is added once it has caught up and saved this plan's assignment") {
  move m;
  CHECK(!m.next());
  m.hear(4, 100, 6);
  CHECK(!m.next());
  m.hear(4, 100, 7);
  CHECK(m.next());
  CHECK(!m.next());

  move behind;
  behind.hear(4, 10, 7);
  CHECK(!behind.next());
}

TEST_CASE("a sealed shard follows no plan") {
  move m;
  m.hear(4, 100, 7);
  m.record.mutable_split()->set_first_child(20);
  CHECK(!m.next());
}

TEST_CASE("the second member proposes later, or at once if the first is unreachable") {
  move m{2};
  m.hear(4, 100, 7);
  CHECK(!m.next());
  m.now += 600ms;
  CHECK(m.next());

  move alone{2};
  alone.hear(4, 100, 7);
  alone.unreachable = {node_id{1}};
  CHECK(alone.next());
}

TEST_CASE("a plan is proposed only after its members have answered one round of probes") {
  move m{3};
  m.unreachable = {node_id{1}};
  m.hear(4, 100, 7);
  CHECK(!m.step());
  m.now += 600ms;
  CHECK(!m.step());
  const auto first = m.mover.take_probe().value();
  m.answer(node_id{2}, first.id);
  CHECK(!m.step());
  CHECK(!m.mover.take_probe());

  m.now += 300ms;
  CHECK(!m.step());
  const auto second = m.mover.take_probe().value();
  m.answer(node_id{4}, second.id);
  m.answer(node_id{2}, first.id);
  m.answer(node_id{1}, second.id, true);
  CHECK(!m.step());
  m.answer(node_id{2}, second.id);
  CHECK(m.step());
}

TEST_CASE("a plan begins an epoch once, and no earlier plan counts after it") {
  move m;
  m.hear(4, 100, 7);
  auto change = m.next().value();
  const auto moved = execute_change(m.record, change.SerializeAsString(), log_index{100}).record.value();
  CHECK(moved.plan() == 7);
  CHECK(names_of(moved) ==
        names_of(founding_epoch({node_number(1), node_number(2), node_number(4)}, "", {})));
  CHECK(moved.observers().empty());
  change.set_expect(moved.number());
  for (const std::uint64_t plan : {6U, 7U}) {
    change.set_plan(plan);
    CHECK(execute_change(moved, change.SerializeAsString(), log_index{101}).code == errc::epoch_changed);
  }
}

TEST_CASE("a dropped shard orders its end mark instead of its plan") {
  move m;
  m.row->set_dropping(true);
  m.record = execute_change(m.record, m.next().value().SerializeAsString(), log_index{100}).record.value();
  CHECK(m.record.ended());
  m.now += 10s;
  CHECK(!m.next());
}

}  // namespace quorate::testing::shard_mover_test
