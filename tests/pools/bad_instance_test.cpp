// SPDX-License-Identifier: BSD-3-Clause
// Pools in a test_cluster, when one instance, node or release is bad.
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

namespace pools_test {

namespace {

struct bad_pool_fixture {
  explicit bad_pool_fixture(const pool_options& options = {}, const test_options& settings = {})
      : cluster{settings, make_pool<worker>("worker", worker_function(log), options)} {
    cluster.run_for(1s);
  }

  /// Sends a call every 50 ms, and counts the outcomes and the nodes that respond.
  std::map<std::string, int> trickle(int count, const Work& work = {0, 100}) {
    std::vector<test_cluster::reply<Done>> replies;
    for (; count > 0; --count, cluster.run_for(50ms))
      replies.push_back(cluster.request(pool, work));
    std::map<std::string, int> outcomes;
    for (const auto& reply : replies)
      ++outcomes[reply.get() ? reply.get()->node : "failed"];
    return outcomes;
  }

  std::shared_ptr<work_log> log = std::make_shared<work_log>();
  test_cluster cluster;
  worker::handle pool = cluster.pool<worker>("worker", 2s);
};

struct keyless_worker {
  using handle = caf::typed_actor<caf::result<Done>(Lookup)>;
};

keyless_worker::handle::behavior_type look_up_without_key(const instance_context& context) {
  return {[node = context.node()](const Lookup&) { return Done{node}; }};
}

/// `await` keeps its mailbox unread, as a blocking handler does.
worker::handle::behavior_type block(worker::handle::pointer self, const instance_context& context) {
  const auto helpers = context.cluster().pool<worker>("helpers");
  return {[=](const Work& work) {
            auto promise = self->make_response_promise<Done>();
            self->request(helpers, caf::infinite, work).await([=](const Done& done) mutable {
              promise.deliver(done);
            });
            return promise;
          },
          [](const Lookup&) { return Done{}; }, [](const Bill&) {}};
}

}  // namespace

TEST_CASE("under every policy, a node whose calls fail gets only probes, and returns once it has recovered") {
  for (const std::string policy : {"least_connections", "round_robin", "rendezvous", "adaptive"}) {
    CAPTURE(policy);
    bad_pool_fixture f{{.instances = 4, .balancer = policy}};
    f.log->failing_node = "n2";
    static_cast<void>(f.trickle(60));
    CHECK(f.trickle(400)["failed"] <= 8);
    f.log->failing_node.clear();
    f.cluster.run_for(30s);
    CHECK(!f.trickle(20).contains("failed"));
    std::vector<test_cluster::reply<Done>> replies;
    replies.reserve(60);
    for (auto id = 0; id < 60; ++id)
      replies.push_back(f.cluster.request(f.pool, Work{id, 100}));
    CHECK(std::ranges::count_if(replies,
                                [](const auto& reply) { return value_of(reply.get()).node == "n2"; }) > 1);
  }
}

TEST_CASE("rejections and a failure of all nodes keep no node out of service") {
  bad_pool_fixture f{{.instances = 4, .balancer = "round_robin"}};
  for (const auto* how : {"reject", "error"}) {
    CHECK(f.trickle(30, {0, 0, how})["failed"] == 30);
    CHECK(f.trickle(12).size() == 3);
  }
}

TEST_CASE("calls do not queue behind a hung instance, before or after its deadline") {
  for (const auto timeout : {3s, 300s}) {
    bad_pool_fixture f{{.balancer = "round_robin"}};
    f.cluster.request(f.cluster.pool<worker>("worker", timeout), Work{0, 3'600'000});
    f.cluster.run_for(4s);
    const auto outcomes = f.trickle(30, {0, 10});
    CHECK(!outcomes.contains("failed"));
    CHECK(outcomes.size() == 2);
  }
}

TEST_CASE("an overloaded singleton that blocks finishes the calls that it runs, and is not replaced") {
  const auto helpers = std::make_shared<work_log>();
  test_cluster cluster{{},
                       make_singleton<worker>("worker", block, {.handler_timeout = 2s}),
                       make_pool<worker>("helpers", worker_function(helpers))};
  const auto single = cluster.pool<worker>("worker", 3s);
  static_cast<void>(cluster.node_of("worker"));
  std::vector<test_cluster::reply<Done>> replies;
  replies.reserve(1'000);
  for (auto id = 0; id < 1'000; ++id, cluster.run_for(10ms))
    replies.push_back(cluster.request(single, Work{id, 100}));
  const auto finished =
      std::ranges::count_if(replies, [](const auto& reply) { return static_cast<bool>(reply.get()); });
  CHECK(finished >= 100);
  CHECK(finished == std::ssize(helpers->ids));
}

TEST_CASE("the callers of an instance's other calls do not learn why it has failed") {
  bad_pool_fixture f{{.nodes = {"n1"}, .concurrency = 2}};
  const auto other = f.cluster.request(f.pool, Work{0, 1'000});
  f.cluster.run_for(100ms);
  CHECK(error_message(f.cluster.call(f.pool, Work{1, 0, "throw"}).error()).find("out of paper") !=
        std::string::npos);
  CHECK(outcome_of(other.get()) == "unknown_outcome unknown_outcome");
  CHECK(error_message(other.get().error()).find("out of paper") == std::string::npos);
}

TEST_CASE("large calls of one pool leave room for another on their node") {
  const auto log = std::make_shared<work_log>();
  test_cluster cluster{
      {.handles = {.bytes_max = 1 << 30}},
      make_pool<worker>("worker", worker_function(log), {.nodes = {"n1"}, .concurrency = 128}),
      make_pool<worker>("helpers", worker_function(log), {.nodes = {"n1"}})};
  // Calls that their router has given up still fill the node.
  for (auto id = 0; id < 70; ++id, cluster.run_for(100ms))
    cluster.request(cluster.pool<worker>("worker", 1s), Work{id, 60'000, std::string(1'000'000, 'x')});
  CHECK(outcome_of(cluster.call(cluster.pool<worker>("helpers", 2s), Work{})) == "ok");
}

TEST_CASE("a call goes to a node that can decode it") {
  bad_pool_fixture f{{.balancer = "round_robin"}};
  for (const auto node : {1, 2})
    f.cluster.restart(node, make_pool<keyless_worker>("worker", look_up_without_key));
  f.cluster.run_for(2s);
  for (auto count = 0; count < 6; ++count)
    CHECK(value_of(f.cluster.call(f.pool, Lookup{"a"})).node == "n3");

  f.cluster.crash(3);
  f.cluster.run_for(2s);
  CHECK(outcome_of(f.cluster.call(f.pool, Lookup{"a"})) == "rejected invalid_command");
  CHECK(outcome_of(f.cluster.call(f.pool, Work{})) == "not_executed no_instance");
}

TEST_CASE("routers follow a release that changes a pool's kind") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    bad_pool_fixture f{{.nodes = {"n3"}}, {.seed = seed}};
    const auto patient = f.cluster.pool<worker>("worker");
    CHECK(value_of(f.cluster.call(patient, Work{})).token == 0);
    f.cluster.restart(3, make_singleton<worker>("worker", worker_function(f.log), {.nodes = {"n3"}}));
    f.cluster.run_for(2s);
    CHECK(value_of(f.cluster.call(patient, Work{})).token != 0);
    f.cluster.restart(3, make_pool<worker>("worker", worker_function(f.log), {.nodes = {"n3"}}));
    f.cluster.run_for(2s);
    CHECK(value_of(f.cluster.call(patient, Work{})).token == 0);
  }
}

TEST_CASE("while the only node stops, its pools can still call each other") {
  const auto log = std::make_shared<work_log>();
  test_cluster cluster{{.nodes = 1},
                       make_pool<worker>("worker", worker_function(log)),
                       make_singleton<worker>("helpers", worker_function(log))};
  static_cast<void>(cluster.node_of("helpers"));
  const auto outer = cluster.request(cluster.pool<worker>("worker"), Work{0, 1'000, "relay"});
  cluster.run_for(100ms);
  const auto began = cluster.now();
  cluster.stop(1);
  CHECK(cluster.now() - began < 2s);
  CHECK(outcome_of(outer.get()) == "ok");
}

TEST_CASE("singletons spread evenly, also after a crash, and do not move for a node that returns") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto log = std::make_shared<work_log>();
    cluster_program program;
    for (auto number = 0; number < 20; ++number)
      program.add(make_singleton<worker>("single" + std::to_string(number), worker_function(log)));
    test_cluster cluster{{.nodes = 5, .seed = seed}, program};
    const auto most_on_a_node = [&] {
      cluster.run_for(10s);
      std::map<int, int> counts;
      auto most = 0;
      for (const auto& pool : program.pools)
        most = std::max(most, ++counts[cluster.node_of(pool.name())]);
      return most;
    };
    CHECK(most_on_a_node() <= 5);
    cluster.crash(2);
    CHECK(most_on_a_node() <= 6);
    const auto starts = log->instances.size();
    cluster.restart(2);
    cluster.run_for(10s);
    CHECK(log->instances.size() == starts);
  }
}

}  // namespace pools_test
