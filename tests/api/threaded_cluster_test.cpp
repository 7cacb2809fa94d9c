// SPDX-License-Identifier: BSD-3-Clause
// An in-memory cluster on CAF's real scheduler.
#include "tests/api/journal.hpp"

#include <caf/stateful_actor.hpp>
#include <doctest/doctest.h>

#include <future>
#include <latch>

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

TEST_CASE("detached instances with state block side by side") {
  struct meeting {
    using handle = caf::typed_actor<caf::result<std::int32_t>(std::string)>;
  };
  struct counter {
    std::int32_t calls = 0;
  };
  caf::actor_system_config config;
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  std::latch inside{3};
  const auto meet =
      [&inside](meeting::handle::stateful_pointer<counter> self) -> meeting::handle::behavior_type {
    return {[&inside, self](const std::string&) {
      inside.arrive_and_wait();
      return ++self->state.calls;
    }};
  };
  quorate::cluster nodes{
      system, {.nodes = 1}, make_pool<meeting>("meeting", meet, {.instances = 3, .detached = true})};
  std::array<std::future<std::int32_t>, 3> callers;
  for (auto& caller : callers)
    caller = std::async(std::launch::async, [&] {
      return value_of(nodes.call(nodes.pool<meeting>("meeting"), std::string{"hello"}));
    });
  for (auto& caller : callers)
    CHECK(caller.get() == 1);
}

}  // namespace api_test::threaded
