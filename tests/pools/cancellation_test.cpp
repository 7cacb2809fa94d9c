// SPDX-License-Identifier: BSD-3-Clause
// Cancellations, deadlines and broadcasts in a test_cluster.
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

namespace pools_test {

namespace {

struct patient {
  using handle = caf::typed_actor<caf::result<Done>(Lookup)>;
  static std::string key(const Lookup& m) { return m.key; }
};

struct seen_calls {
  std::vector<std::int64_t> started;  ///< their `ms`
  std::vector<pool_call_status> statuses;
};

/// An `await` keeps later calls in the mailbox, as a blocking handler would.
auto patient_function(const std::shared_ptr<seen_calls>& seen) {
  return [seen](patient::handle::pointer self,
                const instance_context& context) -> patient::handle::behavior_type {
    return {[=](const Lookup& m) -> caf::result<Done> {
      seen->started.push_back(m.ms);
      seen->statuses.push_back(context.call());
      if (m.ms == 0)
        return Done{};
      auto promise = self->make_response_promise<Done>();
      self->request(context.cluster().pool<worker>("helpers"), caf::infinite, Work{0, m.ms})
          .await([promise, call = context.call()](const Done&) mutable {
            promise.deliver(Done{{}, 0, 0, call.should_stop() ? "stopped" : "completed"});
          });
      return promise;
    }};
  };
}

struct patient_fixture {
  explicit patient_fixture(std::string_view kind, std::uint32_t concurrency)
      : cluster{{},
                define(kind, {.nodes = {"n2"}, .concurrency = concurrency}),
                make_pool<worker>("helpers", worker_function(std::make_shared<work_log>()))} {
    // Quick calls let the next ones into the mailbox.
    for (auto count = 0; count < 20; ++count)
      REQUIRE(cluster.call(calls, Lookup{"k"}));
    *seen = {};
  }

  [[nodiscard]] pool_definition define(std::string_view kind, const pool_options& options) const {
    if (kind == "pool")
      return make_pool<patient>("patient", patient_function(seen), options);
    if (kind == "singleton")
      return make_singleton<patient>("patient", patient_function(seen), options);
    return make_virtual_actors<patient>("patient", patient_function(seen), options);
  }

  std::shared_ptr<seen_calls> seen = std::make_shared<seen_calls>();
  test_cluster cluster;
  patient::handle calls = cluster.pool<patient>("patient");
};

std::vector<std::string> outcomes_of(const broadcast_result& result) {
  std::vector<std::string> outcomes;
  outcomes.reserve(result.nodes.size());
  for (const auto& one : result.nodes)
    outcomes.push_back(one.node + " " + outcome_of(one.get<Done>()));
  return outcomes;
}

}  // namespace

TEST_CASE("a call that is cancelled or late does not start, wherever it waits") {
  for (const std::string kind : {"pool", "singleton", "virtual"})
    for (const auto concurrency : {1U, 64U}) {
      CAPTURE(kind);
      CAPTURE(concurrency);
      patient_fixture f{kind, concurrency};
      const auto first = f.cluster.request(f.calls, Lookup{"k", 200});
      f.cluster.run_for(20ms);
      std::stop_source source;
      const auto handle = f.cluster.pool<patient>("patient", 30s, source.get_token());
      std::vector<test_cluster::reply<Done>> cancelled;
      cancelled.reserve(50);
      for (auto count = 0; count < 50; ++count)
        cancelled.push_back(f.cluster.request(handle, Lookup{"k", 1}));
      const auto late = f.cluster.request(f.cluster.pool<patient>("patient", 100ms), Lookup{"k", 2});
      const auto last = f.cluster.request(f.calls, Lookup{"k", 3});
      f.cluster.run_for(30ms);
      source.request_stop();
      for (const auto& reply : cancelled)
        CHECK(outcome_of(reply.get()) == "not_executed cancelled");
      CHECK(outcome_of(f.cluster.call(handle, Lookup{"k", 4})) == "not_executed cancelled");
      CHECK(!late.get());
      CHECK(value_of(first.get()).text == "completed");
      CHECK(last.get());
      CHECK(f.seen->started == std::vector<std::int64_t>{200, 3});
    }
}

TEST_CASE("a running handler sees its cancellation and its deadline, and its response is returned") {
  for (const std::string kind : {"pool", "singleton", "virtual"}) {
    CAPTURE(kind);
    patient_fixture f{kind, 1};
    std::stop_source source;
    const auto reply =
        f.cluster.request(f.cluster.pool<patient>("patient", 10s, source.get_token()), Lookup{"k", 2'000});
    f.cluster.run_for(1s);
    const auto call = f.seen->statuses.at(0);
    CHECK(!call.should_stop());
    CHECK((call.time_left() > 8s && call.time_left() < 9s));
    source.request_stop();
    f.cluster.run_for(100ms);
    CHECK(call.is_cancelled());
    CHECK(value_of(reply.get()).text == "stopped");

    CHECK(!f.cluster.call(f.cluster.pool<patient>("patient", 1s), Lookup{"k", 2'000}));
    CHECK(f.seen->statuses.at(1).should_stop());
    CHECK(!f.seen->statuses.at(1).is_cancelled());
    f.cluster.run_for(2s);  // CAF cannot free an actor that still awaits a response
  }
}

TEST_CASE("a broadcast passes its trace to each node's instance") {
  const std::string trace(32, 'a');
  std::vector<std::string> seen;
  const auto function = [&seen](patient::handle::pointer, const instance_context& context) {
    return patient::handle::behavior_type{[&seen, context](const Lookup&) {
      seen.push_back(context.traceparent().substr(0, 35));
      return Done{};
    }};
  };
  test_cluster cluster{{}, make_pool<patient>("patient", function)};
  cluster.run_for(2s);
  REQUIRE(cluster.call(cluster.broadcast<patient>("patient"), Lookup{"k"},
                       request_options{.traceparent = "00-" + trace + "-00f067aa0ba902b7-01"}));
  CHECK(seen == std::vector<std::string>(3, "00-" + trace));
}

TEST_CASE("a broadcast runs once on each node, and has a result for one that is down") {
  const auto log = std::make_shared<work_log>();
  test_cluster cluster{{},
                       make_pool<worker>("worker", worker_function(log), {.instances = 2}),
                       make_singleton<worker>("single", worker_function(std::make_shared<work_log>()))};
  const auto everywhere = cluster.broadcast<worker>("worker");
  cluster.run_for(2s);
  const auto all = value_of(cluster.call(everywhere, Lookup{"k"}));
  CHECK(outcomes_of(all) == std::vector<std::string>{"n1 ok", "n2 ok", "n3 ok"});
  for (const auto& one : all.nodes)
    CHECK(value_of(one.get<Done>()).node == one.node);
  CHECK(log->lookups["k"] == 3);
  CHECK(outcome_of(cluster.call(cluster.broadcast<worker>("single"), Work{})) == "rejected invalid_command");

  log->failing_node = "n2";
  cluster.crash(3);
  cluster.run_for(2s);
  const auto began = cluster.now();
  CHECK(
      outcomes_of(value_of(cluster.call(everywhere, Work{}))) ==
      std::vector<std::string>{"n1 ok", "n2 unknown_outcome unknown_outcome", "n3 not_executed no_instance"});
  CHECK(cluster.now() - began < 2s);
}

}  // namespace pools_test
