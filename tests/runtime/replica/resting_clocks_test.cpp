// SPDX-License-Identifier: BSD-3-Clause
// What a replica proposes for a clock that rests.
#include "runtime/replica/resting_clocks.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::resting_clocks_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id n1{1};
constexpr std::uint64_t month_ms = std::uint64_t{30} * 86'400'000;

machine_clock resting_at(std::uint64_t ms, std::uint64_t until_ms, std::uint64_t version = 7) {
  return {0, ms, n1, false, false, version, until_ms};
}

}  // namespace

TEST_CASE("a month of rest takes few checkpoints, and ends shortly before the deadline") {
  resting_clocks clocks{n1};
  const time_point began = 1h;
  auto now = began;
  auto clock = resting_at(0, month_ms);
  std::size_t skips = 0;
  for (; clock.rests_until_ms != 0; ++skips) {
    clocks.observe({clock}, now);
    const auto due = *clocks.next_due();
    // What a restart of all replicas would lose.
    REQUIRE(due - now <= std::min<duration>(31s + (now - began) / 50, 10min));
    REQUIRE(clocks.take_due(due - 1ms).empty());
    const auto skip = clocks.take_due(due).at(0);
    REQUIRE(std::chrono::milliseconds{skip.to_ms} <= due - began);
    clock = resting_at(skip.to_ms, skip.rest_until_ms);
    now = due + 300ms;
  }
  CHECK(skips < 4'600);
  CHECK(month_ms - clock.ms <= 5'400);
  CHECK(now - began <= std::chrono::milliseconds{month_ms + month_ms / 900});
}

TEST_CASE("a measurement counts only for the version of the clock at which it began") {
  resting_clocks clocks{n1};
  clocks.observe({resting_at(1'000, month_ms)}, 10s);
  CHECK(!clocks.lags(10'200ms));
  CHECK(clocks.lags(10'300ms));
  std::uint64_t expected = 0;
  SUBCASE("a replica that has just started skips less") {
    clocks.observe({resting_at(1'100, month_ms)}, 30s);
    expected = 21'979;
  }
  SUBCASE("a deadline was set in between") {
    clocks.observe({resting_at(1'100, month_ms, 8)}, 30s);
    expected = 2'099;
  }
  CHECK(clocks.resume(31s).at(0).to_ms == expected);
  CHECK(clocks.resume(31'010ms).empty());
}

TEST_CASE("waking up makes a checkpoint due, and a lost skip is repeated") {
  resting_clocks clocks{n1};
  clocks.observe({resting_at(0, month_ms)}, 0s);
  CHECK(clocks.take_due(5s).empty());
  clocks.woke();
  CHECK(clocks.take_due(5s).at(0).rest_until_ms == month_ms);
  CHECK(clocks.take_due(5'500ms).empty());
  CHECK(clocks.take_due(6s).size() == 1);
}

}  // namespace quorate::testing::resting_clocks_test
