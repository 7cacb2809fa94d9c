// SPDX-License-Identifier: BSD-3-Clause
// Tests the rate limiter in simulated time.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "rate_limiter.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace std::chrono_literals;

TEST_CASE("each client has one bucket in the whole cluster") {
  quorate::test_cluster cluster{{.seed = 7}, limiters()};
  const auto buckets = cluster.pool<limiter>("limiter");
  const auto allows = [&](const Take& take) {
    const auto verdict = cluster.call(buckets, take);
    REQUIRE(verdict);
    return verdict->allowed;
  };
  cluster.run_for(3s);
  CHECK(allows({"ada", 10}));
  CHECK(!allows({"ada", 2}));
  CHECK(allows({"bob", 10}));
  cluster.run_for(2s);
  CHECK(allows({"ada", 2}));

  cluster.stop(cluster.node_of("limiter", "ada"));
  CHECK(allows({"ada", 10}));
}
