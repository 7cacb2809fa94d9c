// SPDX-License-Identifier: BSD-3-Clause
// Tests the counter under faults, in simulated time.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "counter.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

TEST_CASE("each visit counts once, in order, through a crash and a partition") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    quorate::test_cluster cluster{{.seed = seed}, quorate::replicate<counter, Add, Get>("visits")};
    const auto visits = cluster.actor<counter>("visits");
    CHECK(cluster.call(visits, Add{"home", 1}) == 1);
    const auto second = cluster.request(visits, Add{"home", 1});
    cluster.run_for(std::chrono::milliseconds{seed});
    cluster.crash(1);
    CHECK(second.get() == 2);
    cluster.partition({2});  // no majority is left
    CHECK(!cluster.call(visits, Get{"home"}));
    cluster.heal();
    CHECK(cluster.call(visits, Get{"home"}) == 2);
  }
}
