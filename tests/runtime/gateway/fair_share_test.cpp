// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/connection_roster.hpp"
#include "runtime/ports/gateway/fair_queue.hpp"

#include <doctest/doctest.h>

#include <deque>

#include <vector>

namespace quorate::testing::fair_share_test {

namespace {

using namespace std::chrono_literals;

std::vector<fair_share::ticket> take_all(fair_share& share, std::string_view user) {
  std::vector<fair_share::ticket> out;
  while (auto ticket = share.take(user))
    out.push_back(std::move(*ticket));
  return out;
}

/// Connections that leave when they are evicted.
struct port {
  port(std::size_t connections_max, std::size_t bytes_max) : roster(connections_max, bytes_max) {}

  connection_roster::seat& connect(time_point now, std::size_t bytes = 0) {
    auto& seat = seats.emplace_back(
        roster, [this, number = seats.size()] { evicted.push_back(number); }, now);
    seat.set_bytes(bytes);
    return seat;
  }

  connection_roster roster;
  std::list<connection_roster::seat> seats;
  std::vector<std::size_t> evicted;
};

}  // namespace

TEST_CASE("one user leaves an eighth of a resource to the others, and gets it all without access control") {
  fair_share share{640};
  auto greedy = take_all(share, "user/a");
  CHECK(greedy.size() == 560);
  const auto second = take_all(share, "user/b");
  CHECK(second.size() == 10);
  CHECK(share.has_room("user/c"));
  CHECK_FALSE(share.has_room("user/c", SIZE_MAX));
  greedy.clear();
  CHECK(share.held_by("user/a") == 0);
  CHECK(take_all(share, "").size() == 630);
  CHECK(share.used() == 10);
}

TEST_CASE("waiting users take turns, each in the order of her requests") {
  fair_queue<std::string> queue{1};
  auto running = queue.try_take("user/a");
  REQUIRE(running);
  for (const auto* item : {"a1", "a2", "a3"})
    queue.wait("user/a", item);
  for (const auto* item : {"b1", "b2"})
    queue.wait("user/b", item);
  running.reset();
  CHECK_FALSE(queue.try_take("user/a"));
  std::string order;
  queue.serve([&](const std::string& item, const fair_share::ticket&) { order += item; });
  CHECK(order == "a1b1a2b2a3");
  CHECK(queue.waiting() == 0);
}

TEST_CASE("a full port evicts anonymous connections first, then newcomers whose grace has ended") {
  port full{3, 1000};
  full.connect(0s);
  full.connect(0s).mark_anonymous();
  REQUIRE(full.connect(0s).prove("user/a"));
  CHECK(full.roster.make_room(0s) == connection_roster::room::later);
  CHECK(full.roster.make_room(2s) == connection_roster::room::free);
  CHECK(full.evicted == std::vector<std::size_t>{1});
  REQUIRE(full.connect(2s).prove("user/b"));
  CHECK(full.roster.make_room(2s) == connection_roster::room::later);
  CHECK(full.roster.make_room(4s) == connection_roster::room::free);
  CHECK(full.evicted == std::vector<std::size_t>{1, 0});
  REQUIRE(full.connect(4s).prove("user/b"));
  CHECK(full.roster.make_room(1h) == connection_roster::room::none);
}

TEST_CASE("a burst of slow clients waits, and nobody is evicted while they authenticate") {
  port busy{1000, 1000};
  std::deque<connection_roster::seat*> logging_in;
  for (time_point now = 0s; busy.seats.size() < 400; now += 1s) {
    while (busy.roster.make_room(now) == connection_roster::room::free) {
      logging_in.push_back(&busy.connect(now, 200));
      logging_in.back()->mark_anonymous();
    }
    REQUIRE(logging_in.front()->prove(""));
    logging_in.pop_front();
  }
  CHECK(busy.evicted.empty());
}

TEST_CASE("connections behind a stall do not each wait for another one") {
  port stalled{1000, 1000};
  while (stalled.roster.make_room(0s) == connection_roster::room::free)
    stalled.connect(0s, 200).mark_anonymous();
  for (auto i = 0; i < 10; ++i) {
    stalled.roster.trim(2s);
    REQUIRE(stalled.roster.make_room(2s) == connection_roster::room::free);
    stalled.connect(2s, 200).mark_anonymous();
    REQUIRE(stalled.roster.make_room(2s) == connection_roster::room::free);
    stalled.connect(2s, 200).mark_anonymous();
  }
}

TEST_CASE("during a flood new connections do not wait, and afterwards they do again") {
  port flooded{1000, 1000};
  const auto accepts = [&](time_point now) {
    std::size_t count = 0;
    for (; count < 100 && flooded.roster.make_room(now) == connection_roster::room::free; ++count)
      flooded.connect(now, 200).mark_anonymous();
    return count;
  };
  CHECK(accepts(0s) == 6);
  CHECK(accepts(2s) == 100);
  REQUIRE(flooded.seats.back().prove("user/a"));
  CHECK(accepts(2s) == 100);
  for (auto& seat : flooded.seats)
    seat.leave();
  CHECK(accepts(2min) == 6);
}

TEST_CASE(
    "unauthenticated connections stay within their memory budget, and authenticated ones do not count") {
  port busy{100, 1000};
  REQUIRE(busy.connect(0s, 5000).prove("user/a"));
  for (auto i = 0; i < 10; ++i)
    busy.connect(0s, 200);
  busy.roster.trim(0s);
  CHECK(busy.roster.unproven_bytes() == 1200);
  CHECK(busy.roster.make_room(0s) == connection_roster::room::later);
  busy.roster.trim(2s);
  CHECK(busy.roster.unproven_bytes() == 1000);
  CHECK(busy.evicted == std::vector<std::size_t>{1, 2, 3, 4, 5});
}

}  // namespace quorate::testing::fair_share_test
