// SPDX-License-Identifier: BSD-3-Clause
// The sender of a snapshot releases its view when the receiver has gone.
#include "tests/sync/exchange_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::unused_view_test {

/// Returns for how long a sleeping shard keeps the view after the receiver's first question.
duration time_until_released(bool is_disk_nearly_full) {
  pair_of_nodes p{3, 3};
  auto pull = p.ask();
  p.ahead.on(n1, pull);
  auto gone = *p.replica.on(p.ahead.sent<fetch_log>().at(0))->get<log_gone>();
  const auto kept = std::make_shared<int>();  // lives as long as the transfer
  gone.is_disk_nearly_full = [kept, is_disk_nearly_full] { return is_disk_nearly_full; };
  p.ahead.on(n2, std::exchange(gone, {}));
  auto timers = p.ahead.wanted<timer_effect>();
  pull.set_question(1);
  p.ahead.on(n1, pull);
  for (duration asleep{}; asleep < 10min;) {
    const auto alarm = std::ranges::find(timers, true, &timer_effect::is_alarm);
    if (alarm == timers.end())
      return kept.use_count() == 1 ? asleep : duration::max();
    asleep += alarm->after;
    p.ahead.sleep_until(p.ahead.now() + asleep);
    p.ahead.tick(alarm->tag.value);
    timers = p.ahead.wanted<timer_effect>();
  }
  return duration::max();
}

TEST_CASE("a sleeping shard releases an unused view, and sooner if its disk is nearly full") {
  CHECK(time_until_released(false) == 125s);
  CHECK(time_until_released(true) == 15s);
}

}  // namespace quorate::testing::unused_view_test
