// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/write_gaps.hpp"

#include <doctest/doctest.h>

namespace quorate::write_gaps_test {

using namespace std::chrono_literals;

TEST_CASE("a write gap begins when something waits, or a write is acknowledged while others do, and ends "
          "with the next one") {
  write_gaps gaps;
  gaps.begin(10s);
  gaps.begin(11s);
  CHECK(gaps.open(12s) == 2s);
  gaps.end(1, 0, 13s);
  CHECK(gaps.all().sum() == 3s);
  gaps.end(1, 0, 14s);
  CHECK(gaps.all().sum() == 4s);
  // Nobody waits: however long that lasts, it is none.
  CHECK(gaps.open(1h) == 0s);
  CHECK(gaps.take_longest(1h) == 3s);
  CHECK(gaps.take_longest(1h) == 0s);
}

TEST_CASE("what is refused ends no write gap, also where nobody asks again for a while") {
  write_gaps gaps;
  gaps.begin(10s);
  gaps.end(0, 1, 11s);
  CHECK(gaps.open(15s) == 5s);
  gaps.begin(20s);
  gaps.end(1, 0, 21s);
  CHECK(gaps.all().sum() == 11s);
  CHECK(gaps.all().count() == 1);
  CHECK(gaps.open(22s) == 0s);
  // Nobody has tried again: it is over, however the next one goes.
  gaps.begin(30s);
  gaps.end(0, 1, 31s);
  CHECK(gaps.open(40s) == 10s);
  CHECK(gaps.open(1h) == 0s);
  gaps.begin(1h);
  CHECK(gaps.open(1h + 2s) == 2s);
  gaps.end(1, 0, 1h + 3s);
  CHECK(gaps.all().sum() == 14s);
}

TEST_CASE("the longest write gap of the last minute is known exactly") {
  write_gaps gaps;
  const auto gap = [&](duration from, duration took) {
    gaps.begin(from);
    gaps.end(1, 0, from + took);
  };
  gap(100s, 7ms);
  gap(100s + 100ms, 31ms);
  gap(100s + 200ms, 8ms);
  gap(130s, 12ms);
  CHECK(gaps.recent(131s) == 31ms);
  CHECK(gaps.recent(170s) == 12ms);
  gaps.begin(180s);
  CHECK(gaps.recent(181s) == 1s);
  gaps.end(1, 0, 181s);
  CHECK(gaps.recent(300s) == 0s);
}

}  // namespace quorate::write_gaps_test
