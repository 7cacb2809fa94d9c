// SPDX-License-Identifier: BSD-3-Clause
// A state is flushed in proportion to its changes.
#include "runtime/replica/flush_schedule.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::flush_schedule_test {

namespace {

/// The flushes of a day with one small batch a second.
std::size_t flushes_in_a_day(flush_advice advice, bool rests) {
  flush_schedule schedule{node_timings{}.flush_every, log_limits{}};
  log_index flushed;
  std::size_t flushes = 0;
  for (log_index next{1}; next.value <= 86'400; next = next.next()) {
    const time_point now = std::chrono::seconds{next.value};
    schedule.wrote(200);
    if (schedule.due(next, flushed, now, advice) ||
        (rests && schedule.due_at_rest(next, flushed, now, advice))) {
      flushed = next;
      ++flushes;
    }
  }
  return flushes;
}

}  // namespace

TEST_CASE("time and sleep cause only flushes that are cheap") {
  CHECK(flushes_in_a_day(flush_advice::cheap, false) == 288);
  for (const auto advice : {flush_advice::costly, flush_advice::backlog})
    for (const auto rests : {false, true})
      CHECK(flushes_in_a_day(advice, rests) == 86'400 / 16'384);
}

TEST_CASE("a flush that frees much of the log comes within seconds, unless compaction is behind") {
  flush_schedule schedule{5min, {.entries_max = 100, .bytes_max = 8'000}};
  schedule.wrote(1'001);
  CHECK(!schedule.due(log_index{1}, log_index{0}, 9s, flush_advice::costly));
  CHECK(!schedule.due(log_index{1}, log_index{0}, 10s, flush_advice::backlog));
  CHECK(schedule.due(log_index{1}, log_index{0}, 10s, flush_advice::costly));
  CHECK(schedule.running(log_index{0}));
  CHECK(!schedule.running(log_index{1}));
}

TEST_CASE("a store that wants a flush gets one, even without changes") {
  flush_schedule schedule{5min, {}};
  CHECK(schedule.due(log_index{0}, log_index{0}, 10s, flush_advice::wanted));
  CHECK(schedule.due_at_rest(log_index{1}, log_index{0}, 11s, flush_advice::wanted));
}

}  // namespace quorate::testing::flush_schedule_test
