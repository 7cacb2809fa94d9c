// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/level_schedule.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::level_schedule_test {

namespace {

/// Nodes 1 and 2 are members, and node 3 is an observer.
wire::Epoch record_with(std::uint32_t level, const std::array<std::uint32_t, 3>& supported) {
  wire::Epoch record;
  record.set_level(level);
  for (std::uint32_t id = 1; id <= 3; ++id) {
    auto& node = id < 3 ? *record.add_members() : *record.add_observers()->mutable_node();
    node.set_id(id);
    node.set_name("n" + std::to_string(id));
    node.set_level(supported.at(id - 1));
  }
  return record;
}

std::map<node_id, std::uint32_t> waits(std::uint32_t of_observer) {
  return {{node_id{1}, 0}, {node_id{2}, 0}, {node_id{3}, of_observer}};
}

}  // namespace

TEST_CASE("level schedule: the level rises once all nodes support it and none waits") {
  using level_schedule::outlook_of;
  const auto upgraded = record_with(9, {10, 10, 10});
  CHECK(outlook_of(upgraded, waits(0), 10).is_due());
  CHECK(outlook_of(upgraded, waits(70), 10).wait_s == 70U);
  CHECK(outlook_of(upgraded, waits(level_schedule::held), 10).obstacle.starts_with("n3 runs with"));
  CHECK(outlook_of(upgraded, {{node_id{1}, 0}, {node_id{3}, 0}}, 10).obstacle.starts_with("n2 is down"));
  CHECK(outlook_of(record_with(9, {10, 10, 9}), waits(0), 10).obstacle == "n3 has not been upgraded");
  CHECK(outlook_of(record_with(10, {10, 10, 10}), waits(0), 10).level == 0);
}

TEST_CASE("level schedule: a low level first rises only as far as a rollback allows") {
  CHECK(level_schedule::next_level(record_with(5, {10, 10, 10})) == level_schedule::rollback_level);
  CHECK(level_schedule::next_level(record_with(5, {10, 7, 10})) == 7);
}

}  // namespace quorate::testing::level_schedule_test
