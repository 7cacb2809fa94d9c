// SPDX-License-Identifier: BSD-3-Clause
#include "sync/rate_limit.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::rate_limit_test {

using namespace std::chrono_literals;

TEST_CASE("a rate limit adds up the cost of received bytes, and gives no credit for idle time") {
  sync::rate_limit limit;
  limit.charge(1'000, 1s);
  CHECK(limit.wait(1s) == 0s);
  CHECK(limit.cap(16, 100) == 16);
  limit.set(1'000);
  limit.charge(500, 10s);
  limit.charge(1'000, 10s);
  CHECK(limit.wait(10s) == 1500ms);
  CHECK(limit.wait(20s) == 0s);
  limit.charge(250, 20s);
  CHECK(limit.wait(20s) == 250ms);
  CHECK(limit.cap(16, 100) == 2);
  CHECK(limit.cap(16, 10'000) == 1);
  CHECK(limit.cap(4, 1) == 4);
}

}  // namespace quorate::testing::rate_limit_test
