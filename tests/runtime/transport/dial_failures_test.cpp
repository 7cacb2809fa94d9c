// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/dial_failures.hpp"

#include <doctest/doctest.h>

namespace dial_failures_test {

using namespace std::chrono_literals;

TEST_CASE("each reason for a failing dial is logged once a minute, after the grace period") {
  const quorate::dial_failures::clock::time_point start;
  quorate::dial_failures failures{start};
  CHECK(!failures.add("n2", "refused", start + 1s));
  CHECK(failures.add("n2", "refused", start + 4s) == "cannot connect to n2 (trying for 4 s): refused");
  CHECK(failures.add("n2", "timed out", start + 5s));
  CHECK(!failures.add("n2", "refused", start + 6s));
  CHECK(!failures.add("n2", "timed out", start + 64s));
  CHECK(failures.add("n2", "refused", start + 64s));
}

}  // namespace dial_failures_test
