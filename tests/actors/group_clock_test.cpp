// SPDX-License-Identifier: BSD-3-Clause
#include "actors/group_clock.hpp"

#include <doctest/doctest.h>

namespace quorate::group_clock_test {

using namespace std::chrono_literals;

TEST_CASE("a group's clock stands still while it sleeps, and its timers are due that much later") {
  group_clock clock;
  CHECK(clock.now(10s) == 10s);
  CHECK(clock.due_at(12s) == time_point{12s});
  clock.set_asleep(true, 11s);
  clock.set_asleep(true, 20s);
  CHECK(clock.now(60s) == 11s);
  CHECK(!clock.due_at(1s));
  clock.set_asleep(false, 61s);
  clock.set_asleep(false, 62s);
  CHECK(clock.now(61s) == 11s);
  CHECK(clock.due_at(12s) == time_point{62s});
  clock.set_asleep(true, 63s);
  clock.set_asleep(false, 73s);
  CHECK(clock.now(74s) == 14s);
}

}  // namespace quorate::group_clock_test
