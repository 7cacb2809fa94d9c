// SPDX-License-Identifier: BSD-3-Clause
// Contexts and call statuses that a program keeps after their node has stopped.
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

namespace pools_test {

namespace {

/// The addresses of both kinds of handle.
std::vector<caf::actor_addr> handles_of(const instance_context& context) {
  return {context.cluster().actor<ledger>("ledger").address(),
          context.cluster().pool<worker>("worker").address()};
}

std::ptrdiff_t count_referenced(const std::vector<caf::actor_addr>& actors) {
  return std::ranges::count_if(
      actors, [](const auto& address) { return caf::actor_cast<caf::strong_actor_ptr>(address) != nullptr; });
}

struct silent {
  using handle = caf::typed_actor<caf::result<Done>(Lookup)>;
};

}  // namespace

TEST_CASE("a context keeps no handle once its node has stopped, and its calls fail") {
  for (const auto is_connected : {true, false}) {
    CAPTURE(is_connected);
    const auto log = std::make_shared<work_log>();
    test_cluster cluster{
        {}, ledger_actor(), make_pool<worker>("worker", worker_function(log), {.nodes = {"n2"}})};
    REQUIRE(cluster.call(cluster.pool<worker>("worker"), Work{}));
    const auto context = log->instances.at(0);
    const auto earlier = is_connected ? handles_of(context) : std::vector<caf::actor_addr>{};
    cluster.run_for(1s);
    CHECK(count_referenced(earlier) == std::ssize(earlier));

    cluster.crash(2);
    cluster.run_for(1s);
    CHECK(count_referenced(earlier) == 0);
    const auto later = handles_of(context);
    cluster.run_for(1s);
    CHECK(count_referenced(later) == 0);
    // Only the requests keep these handles alive.
    const auto work = cluster.request(context.cluster().pool<worker>("worker"), Work{});
    const auto bill = cluster.request(context.cluster().actor<ledger>("ledger"), Billed{"ada"});
    CHECK(outcome_of(work.get()) == "not_executed shutting_down");
    CHECK(outcome_of(bill.get()) == "not_executed shutting_down");
  }
}

TEST_CASE("an open call has no time left once its node has stopped, and may outlive the cluster") {
  std::optional<instance_context> kept;
  std::optional<pool_call_status> call;
  const auto function = [&](silent::handle::pointer self, const instance_context& context) {
    return silent::handle::behavior_type{[&, self, context](const Lookup&) {
      kept = context;
      call = context.call();
      auto promise = self->make_response_promise<Done>();
      self->run_delayed(20s, [promise]() mutable { promise.deliver(Done{}); });
      return promise;
    }};
  };
  {
    test_cluster cluster{{}, make_pool<silent>("silent", function, {.nodes = {"n2"}})};
    caf::anon_send(cluster.pool<silent>("silent"), Lookup{"k"});
    REQUIRE(cluster.run_until([&] { return call.has_value(); }));
    static_cast<void>(handles_of(*kept));
    CHECK(!call->should_stop());
    cluster.crash(2);
    CHECK(call->should_stop());
  }
  CHECK(call->time_left() == 0s);
  CHECK(!kept->lease_valid());
  CHECK(kept->node() == "n2");
}

}  // namespace pools_test
