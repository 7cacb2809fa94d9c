// SPDX-License-Identifier: BSD-3-Clause
// An in-memory cluster on CAF's real scheduler.
#include "tests/api/journal.hpp"

#include <doctest/doctest.h>

namespace api_test::threaded {

using namespace quorate;
using namespace std::chrono_literals;

TEST_CASE("an in-memory cluster runs on threads, and its handles outlive it") {
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  caf::actor_system system{config};
  CHECK_THROWS_AS(quorate::cluster(system, {.nodes = 0}), std::invalid_argument);
  CHECK_THROWS_AS(quorate::cluster(system, {.protocol = "zab"}), std::invalid_argument);
  CHECK_THROWS_AS(quorate::cluster(system, {.handles = {.requests_max = 0}}), std::invalid_argument);
  CHECK_THROWS_AS(quorate::cluster(system, {.handles = {.timeout = std::chrono::milliseconds::max()}}),
                  std::invalid_argument);
  CHECK_THROWS_AS(quorate::cluster(system, {}, journal_named("a"), journal_named("a")),
                  std::invalid_argument);

  actor_handle<journal> a;
  {
    quorate::cluster nodes{system, {.handles = {.timeout = 60s}}, journal_named("a")};
    a = nodes.actor<journal>("a");
    CHECK_THROWS_AS(nodes.crash(4), std::out_of_range);
    for (int node = 1; node <= 3; ++node) {
      CHECK(value_of(nodes.call(a, Write{1, node})) == node - 1);
      nodes.crash(node);
      CHECK(value_of(nodes.call(a, Last{1})) == node);
      nodes.restart(node);
    }
  }
  caf::error late;
  caf::scoped_actor {
    system
    } -> request(a, caf::infinite, Last{1}).receive([](std::int64_t) {}, [&](caf::error& e) { late = e; });
  CHECK((late == request_error::not_executed));
}

}  // namespace api_test::threaded
