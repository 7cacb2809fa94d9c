// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/catch_up_rounds.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace catch_up_rounds_test {

using namespace std::chrono_literals;

TEST_CASE("a joiner that lacks even one of the first batches has not caught up") {
  catch_up_rounds rounds;
  for (auto now = time_point{}; now < time_point{} + 100s; now += 1s)
    CHECK(!rounds.caught_up(log_index{39}, log_index{40}, now));
  CHECK(rounds.caught_up(log_index{40}, log_index{40}, time_point{} + 100s));
}

TEST_CASE("after a slow round a joiner must fetch what was written meanwhile") {
  catch_up_rounds rounds;
  const time_point start{};
  CHECK(!rounds.caught_up(log_index{0}, log_index{40}, start));
  CHECK(!rounds.caught_up(log_index{40}, log_index{70}, start + 20s));
  CHECK(!rounds.caught_up(log_index{69}, log_index{71}, start + 21s));
  CHECK(rounds.caught_up(log_index{70}, log_index{72}, start + 21s));
}

TEST_CASE("a joiner that stays three seconds behind a busy log joins eventually") {
  catch_up_rounds rounds;
  std::uint64_t second = 3;
  while (second < 60 &&
         !rounds.caught_up(log_index{second - 3}, log_index{second}, time_point{} + second * 1s))
    ++second;
  CHECK(second == 12);
}

}  // namespace catch_up_rounds_test
