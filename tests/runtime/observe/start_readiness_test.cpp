// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/epoch_record.hpp"
#include "runtime/observe/health_checks.hpp"

#include <doctest/doctest.h>

namespace quorate::start_readiness_test {

TEST_CASE("a start is complete with a majority, the log and any vote that is due, even on full disks") {
  const auto record =
      std::make_shared<wire::Epoch>(founding_epoch({{node_id{1}, "n1", disk_id{11}}}, "paxos", {}));
  record->set_next_node(3);
  auto& self = *record->add_observers();
  self.mutable_node()->set_id(2);
  self.set_purpose(wire::Observer::PERMANENT);
  status_board::contents board;
  board.founded = board.peers.majority = true;
  board.peers.takes_writes = false;
  board.peers.disk = disk_level::full;
  board.replica.epoch = record;
  board.replica.member = false;
  CHECK(completes_start(readiness_checks(board, {.self = node_id{2}})));
  SUBCASE("joining") {
    self.set_purpose(wire::Observer::JOINING);
  }
  SUBCASE("behind") {
    board.replica.catching_up = true;
  }
  SUBCASE("alone") {
    board.peers.majority = false;
  }
  CHECK(!completes_start(readiness_checks(board, {.self = node_id{2}})));
}

}  // namespace quorate::start_readiness_test
