// SPDX-License-Identifier: BSD-3-Clause
// test_cluster runs three nodes on one thread, in simulated time. The seed decides the order of all messages.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "starter.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace std::chrono_literals;

TEST_CASE("a seat is reserved once while messages are lost and a node crashes") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    quorate::test_cluster cluster{{.handles = {.timeout = 30s}, .seed = seed}, actors()};
    const auto box_office = cluster.actor<seats>("seats");
    REQUIRE(cluster.call(box_office, Owner{"A7"}) == "nobody");

    cluster.set_network_faults({.loss_percent = 5, .delay_max = 5ms});
    const auto alice = cluster.request(box_office, Reserve{"A7", "alice"});
    const auto bob = cluster.request(box_office, Reserve{"A7", "bob"});
    cluster.run_for(5ms);
    cluster.crash(1);

    CHECK(alice.get());
    CHECK(bob.get() == quorate::request_error::rejected);
    CHECK(cluster.call(box_office, Owner{"A7"}) == "alice");
  }
}

TEST_CASE("a seat that is not paid in time can be sold again") {
  quorate::test_cluster cluster{{.seed = 1}, actors()};
  const auto sales = cluster.workflow<sale>("sale");
  REQUIRE(cluster.call(sales, Order{"o1", "A7", "alice"}));
  cluster.run_until_idle();
  cluster.skip(1h);
  CHECK(cluster.call(sales, quorate::await_run{"o1"}) == "unpaid");

  REQUIRE(cluster.call(sales, Order{"o2", "A7", "bob"}));
  REQUIRE(cluster.call(sales, Pay{"o2"}));
  CHECK(cluster.call(sales, quorate::await_run{"o2"}) == "sold");
  CHECK(cluster.call(cluster.actor<seats>("seats"), Owner{"A7"}) == "bob");
}

TEST_CASE("the seat is free as soon as a cancelled sale has its result") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    quorate::test_cluster cluster{{.handles = {.timeout = 30s}, .seed = seed}, actors()};
    const auto runs = cluster.workflow<sale>("sale");
    REQUIRE(cluster.call(runs, Order{"o1", "A7", "alice"}));
    cluster.run_until_idle();

    cluster.set_network_faults({.loss_percent = 5, .delay_max = 5ms});
    REQUIRE(cluster.call(runs, quorate::cancel_run{"o1"}));
    CHECK(cluster.call(runs, quorate::await_run{"o1"}) == "unpaid");
    CHECK(cluster.call(cluster.actor<seats>("seats"), Owner{"A7"}) == "nobody");
  }
}
