// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/lag_meter.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::lag_meter_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id self{1};
constexpr node_id second{2};
constexpr node_id third{3};
constexpr node_id fourth{4};

struct group_of_three {
  void hear(node_id node, std::uint64_t index) {
    peers.heard(node, log_index{index}, log_index{index}, false);
    peers.heard_now(node, now);
  }
  /// At each tick the log grows by ten batches, and this node and the second execute so many.
  void run(duration time, std::uint64_t own_rate, std::uint64_t other_rate, duration unsynced = {}) {
    for (const auto end = now + time; now < end;) {
      now += 100ms;
      logged += 10;
      executed = std::min(logged, executed + own_rate);
      hear(second, std::min(logged, peers.applied(second).value + other_rate));
      meter.tick({log_index{executed}, log_index{logged}, unsynced}, peers, now);
    }
  }

  peer_progress peers{self, {self, second, third}};
  lag_meter meter{self, 100ms};
  time_point now = 10s;
  std::uint64_t logged = 0;
  std::uint64_t executed = 0;
};

}  // namespace

TEST_CASE("a member that falls behind becomes slow, then lagging, and returns") {
  group_of_three g;
  g.run(5s, 10, 10);
  CHECK(g.meter.own() == lag_status{});
  g.run(1s, 0, 10);
  CHECK(g.meter.own() == lag_status{900ms, member_pace::slow});
  g.run(2s, 0, 10);
  CHECK(g.meter.own() == lag_status{2900ms, member_pace::lagging});
  g.run(1500ms, 20, 10);
  CHECK(g.meter.own() == lag_status{1400ms, member_pace::lagging});
  g.run(2s, 20, 10);
  CHECK(g.meter.own() == lag_status{});
}

TEST_CASE("a delay that the members share leaves them current") {
  group_of_three g;
  g.run(30s, 3, 4);
  CHECK(g.meter.own().lag > 20s);
  CHECK(g.meter.own().pace == member_pace::current);
}

TEST_CASE("a hung journal counts as lag although the executor keeps up") {
  group_of_three g;
  g.run(1s, 10, 10, 3s);
  CHECK(g.meter.own() == lag_status{3s, member_pace::lagging});
}

TEST_CASE("the lag of a silent node is right within a tenth, however old") {
  group_of_three g;
  g.run(1h, 10, 10);
  for (const duration lag : {3s, 30s, 300s, 3000s}) {
    const auto found = g.meter.of(log_index{g.logged - static_cast<std::uint64_t>(lag / 10ms)});
    CHECK(found.pace == member_pace::lagging);
    CHECK(std::chrono::abs(found.lag - lag) <= lag / 10);
  }
}

TEST_CASE("batches that a seal has voided leave no lag") {
  group_of_three g;
  g.run(3s, 1, 1);
  g.meter.tick({log_index{g.executed}, log_index{g.executed}}, g.peers, g.now);
  CHECK(g.meter.own() == lag_status{});
}

TEST_CASE("after a start, a replica must reach the first position that it hears") {
  group_of_three g;
  g.meter.check_start(log_index{5}, g.peers);
  CHECK(!g.meter.has_heard_majority());
  g.hear(second, 9);
  g.meter.check_start(log_index{5}, g.peers);
  CHECK(!g.meter.has_caught_up());
  g.hear(second, 20);
  g.meter.check_start(log_index{9}, g.peers);
  CHECK(g.meter.has_caught_up());
}

TEST_CASE("the queue delay follows the cost of commands, but not one slow batch") {
  group_of_three g;
  g.meter.executed(1, 3s);
  g.meter.estimate_queue(300, 4s);
  CHECK(g.meter.own().queue_delay == 0s);
  g.meter.executed(10, 100ms);
  g.meter.estimate_queue(300, 500ms);
  CHECK(g.meter.own().queue_delay == 3s);
  g.meter.estimate_queue(300, 1ms);
  CHECK(g.meter.own().queue_delay == 0s);
}

TEST_CASE("a change waits for a lagging member only if the group would survive fewer failures") {
  group_of_three g;
  for (const auto node : {second, third, fourth})
    g.hear(node, 1);
  CHECK(!g.peers.vote_at_risk({self, second, third}, g.now));
  g.peers.set_lagging(third, true);
  CHECK(g.peers.vote_at_risk({self, second, third}, g.now) == third);
  CHECK(g.peers.vote_at_risk({self, second, third, fourth}, g.now) == third);
  CHECK(!g.peers.vote_at_risk({self, second, fourth}, g.now));
  g.now += 10s;
  g.hear(third, 1);
  g.hear(fourth, 1);
  CHECK_MESSAGE(!g.peers.vote_at_risk({self, third, fourth}, g.now), "a dead member can be replaced");
}

}  // namespace quorate::testing::lag_meter_test
