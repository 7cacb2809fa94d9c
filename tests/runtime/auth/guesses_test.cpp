// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/guesses.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace std::chrono_literals;

namespace guesses_test {

TEST_CASE("who guesses waits longer and longer, and whoever comes from elsewhere does not") {
  guesses g;
  time_point now{1'000s};
  std::uint64_t tried = 0;
  for (int i = 0; i < 1'000; ++i, now += 10ms)
    tried += g.begin("alice", "10.0.0.1", now) == duration{0} ? 1 : 0;
  CHECK(tried >= guesses::free_per_user);
  CHECK(tried <= 10);
  CHECK(g.begin("alice", "10.0.0.2", now) == duration{0});
  // Another name each time is no way around.
  guesses names;
  tried = 0;
  for (int i = 0; i < 1'000; ++i, now += 10ms)
    tried += names.begin("user" + std::to_string(i), "10.0.0.1", now) == duration{0} ? 1 : 0;
  CHECK(tried <= 20);
  // The right password ends the wait for the next one.
  guesses own;
  for (int i = 0; i < 100; ++i) {
    CHECK(own.begin("alice", "10.0.0.1", now) == duration{0});
    own.succeeded("alice", "10.0.0.1");
  }
  // However many come, the memory is bounded, and time heals.
  guesses many;
  for (int i = 0; i < 30'000; ++i)
    CHECK(many.begin("a", "net" + std::to_string(i), now) == duration{0});
  for (int i = 0; i < 20; ++i)
    static_cast<void>(g.begin("bob", "10.0.0.9", now));
  CHECK(g.begin("bob", "10.0.0.9", now) > duration{0});
  CHECK(g.begin("bob", "10.0.0.9", now + 20min) == duration{0});
}

TEST_CASE("a network is an address of version 4, and half of one of version 6") {
  CHECK(network_of("10.1.2.3") == "10.1.2.3");
  CHECK(network_of("::ffff:10.1.2.3") == "10.1.2.3");
  CHECK(network_of("2001:db8:1:2:3:4:5:6") == network_of("2001:db8:1:2::9"));
  CHECK(network_of("2001:db8:1:2:3:4:5:6") != network_of("2001:db8:1:3:3:4:5:6"));
  CHECK(network_of("2001:db8::1") == network_of("2001:db8::2"));
}

TEST_CASE("a user has his requests and bytes a second, and no more") {
  user_rates rates;
  time_point now{5s};
  std::uint64_t taken = 0;
  for (int i = 0; i < 1'000; ++i, now += 10ms)
    taken += rates.take("alice", {50, 0}, 10, now) ? 1 : 0;
  CHECK(taken >= 500);
  CHECK(taken <= 560);
  taken = 0;
  for (int i = 0; i < 1'000; ++i, now += 10ms)
    taken += rates.take("bob", {0, 1'000}, 100, now) ? 1 : 0;
  CHECK(taken >= 95);
  CHECK(taken <= 115);
  CHECK(rates.take("carol", {}, 1'000'000, now));
}

}  // namespace guesses_test
