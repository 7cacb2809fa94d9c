// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/log_server.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::log_holds_test {

TEST_CASE("the log is kept for the receiver of a snapshot until it stops reading") {
  using namespace std::chrono_literals;
  using needs = std::map<node_id, log_index>;
  role_limits limits;
  limits.set("replica.snapshot_holds_log_ms", 60'000);
  log_server server{limits};
  const node_id receiver{4};
  server.hold_for(receiver, log_index{10}, 1s);
  CHECK(server.with_holds({}, 60s) == needs{{receiver, log_index{10}}});

  SUBCASE("it never reads") {
    CHECK(server.with_holds({}, 61s).empty());
  }
  SUBCASE("it reads on") {
    // The entries of the last reads may be lost.
    for (std::uint64_t from = 15; from <= 28; ++from)
      server.advance_hold(receiver, log_index{from}, 60s);
    server.advance_hold(node_id{5}, log_index{1}, 60s);
    CHECK(server.with_holds({}, 119s) == needs{{receiver, log_index{20}}});
    CHECK(server.with_holds({}, 120s).empty());
  }
  SUBCASE("it still copies, and its spool is further") {
    for (int i = 0; i < 10; ++i)
      server.advance_hold(receiver, log_index{20}, 2s);
    server.renew_hold(receiver, log_index{10}, 60s);
    CHECK(server.with_holds({}, 119s) == needs{{receiver, log_index{20}}});
  }
  SUBCASE(
      "a hold that the log no longer reaches hides no other, and one that its peer has passed moves along") {
    peer_progress peers{node_id{1}, {node_id{1}}};
    server.hold_for(node_id{5}, log_index{30}, 1s);
    CHECK(server.held_from(log_index{10}, peers, 2s) == log_index{10});
    CHECK(server.held_from(log_index{11}, peers, 2s) == log_index{30});
    peers.heard(receiver, log_index{25}, log_index{25}, false);
    CHECK(server.held_from(log_index{10}, peers, 2s) == log_index{25});
    CHECK(!server.held_from(log_index{10}, peers, 61s));
  }
}

}  // namespace quorate::testing::log_holds_test
