// SPDX-License-Identifier: BSD-3-Clause
// The parts with which protocols adapt to long round trips.
#include "actors/round_trip_window.hpp"
#include "protocols/barriers.hpp"
#include "protocols/paxos/delegation.hpp"
#include "protocols/raft/read_rounds.hpp"
#include "tests/harness/core/slow_account.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::round_trips_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};

std::shared_ptr<slow_account> unequal_links() {
  auto account = std::make_shared<slow_account>();
  account->round_trips = {{n2, 20ms}, {n3, 70ms}};
  return account;
}

queued numbered(std::uint64_t number) {
  queued one;
  one.what.id = {session_id{1}, sequence{number}};
  return one;
}

paxos::delegation delegating_to_n2(time_point now) {
  paxos::delegation d;
  CHECK(!d.lost(n2, now));
  CHECK(d.lost(n2, now));
  return d;
}

}  // namespace

TEST_CASE("a round trip is the minimum of ten seconds, and outlasts an outage") {
  round_trip_window window;
  CHECK(window.minimum() == 0ms);
  window.add(90ms, 1s);
  window.add(60ms, 1100ms);
  for (time_point now = 2s; now < 11s; now += 100ms)
    window.add(80ms, now);
  CHECK(window.minimum() == 60ms);
  window.add(80ms, 11s);
  CHECK(window.minimum() == 80ms);
  window.add(900ms, 500s);
  CHECK(window.minimum() == 80ms);
}

TEST_CASE("timeouts follow the round trips, and never fall below the local ones") {
  const auto links = unequal_links();
  const std::vector<node_id> all{n3, n1, n2};
  CHECK(links->round_trip_to_nearest(2, all) == 20ms);
  CHECK(links->round_trip_to_nearest(9, all) == 70ms);
  CHECK(links->repeat_after(10ms, n2) == 30ms);
  CHECK(links->repeat_after(50ms, n2) == 50ms);
  CHECK(links->repeat_after(10ms, all) == 105ms);
  CHECK(links->suspect_after(150ms, all) == 280ms);
}

TEST_CASE("a barrier's question is not repeated before 1.5 round trips") {
  open_barriers barriers{majority{3}, unequal_links()};
  REQUIRE(barriers.open(token{1}, 0ms));
  std::vector<time_point> repeats;
  for (time_point now = 0ms; now <= 250ms; now += 5ms)
    barriers.ask_again(now, {n1, n2, n3}, [&](std::uint64_t, const auto&) { repeats.push_back(now); });
  CHECK(repeats == std::vector<time_point>{105ms, 210ms});
}

TEST_CASE("a learner keeps the barriers that the replica keeps, up to a limit") {
  open_barriers barriers{majority{3}};
  for (std::uint64_t id = 1; id <= 100; ++id)
    REQUIRE(barriers.open(token{id}, token{1}, 0ms));
  CHECK(barriers.waiting().size() == open_barriers::overlapping_max);
  barriers.verify(0);
  REQUIRE(barriers.open(token{101}, token{99}, 0ms));
  CHECK(barriers.waiting() == std::vector<std::uint64_t>{99, 100, 101});
  REQUIRE(barriers.open(token{102}, token{}, 0ms));
  CHECK(barriers.waiting() == std::vector<std::uint64_t>{102});
}

TEST_CASE("a response to a read round counts for earlier rounds, and never for later ones") {
  raft::read_rounds rounds;
  const majority quorum{3};
  for (std::uint64_t number = 1; number <= 3; ++number) {
    rounds.ask({n2, 1, number});
    REQUIRE(rounds.begin(3, 10 * number));
    CHECK(rounds.heard(n1, rounds.round(), quorum).empty());
  }
  rounds.ask({n2, 1, 4});
  CHECK(!rounds.begin(3, 40));
  CHECK(rounds.heard(n3, rounds.round() + 1, quorum).empty());
  const auto answered = rounds.heard(n3, rounds.round() - 1, quorum);
  REQUIRE(answered.size() == 2);
  CHECK(answered.back().token == 2);
  CHECK(answered.back().commit == 20);
}

TEST_CASE("a proposer delegates after two losses running, and follows a new winner") {
  paxos::delegation d;
  CHECK(!d.lost(n2, 1s));
  d.won();
  CHECK(!d.lost(n2, 1s));
  CHECK(d.lost(n2, 1s));
  d.decided(n3, 300ms, 1200ms);
  CHECK(d.delegate() == n2);
  d.decided(n3, 300ms, 1400ms);
  CHECK(d.delegate() == n3);
  d.stop_if_unused(7s);
  CHECK(d.delegate() == node_id{});
}

TEST_CASE("commands that the delegate does not confirm come back") {
  auto d = delegating_to_n2(1s);
  d.handed({numbered(1), numbered(2)}, 1s);
  CHECK(d.confirm(n2, {numbered(1).what.id}, 1200ms).size() == 1);
  CHECK(d.take_overdue(300ms, 1400ms).empty());
  const auto back = d.take_overdue(300ms, 1500ms);
  REQUIRE(back.size() == 1);
  CHECK(back.front().what.id == numbered(2).what.id);
  CHECK(d.idle());
  CHECK(d.delegate() == node_id{});
}

TEST_CASE("a delegate that has confirmed nothing is avoided for a while") {
  auto d = delegating_to_n2(1s);
  d.handed({numbered(1)}, 1s);
  REQUIRE(d.take_overdue(300ms, 1300ms).size() == 1);
  CHECK(!d.lost(n2, 1400ms));
  CHECK(!d.lost(n2, 1500ms));
  CHECK(d.lost(n2, 3s));
}

}  // namespace quorate::testing::round_trips_test
