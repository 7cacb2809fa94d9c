// SPDX-License-Identifier: BSD-3-Clause
// Pools in a test_cluster.
#include "tests/pools/workers.hpp"

#include <quorate/plugins.hpp>

#include <doctest/doctest.h>

#include <set>

namespace pools_test {

namespace {

struct pool_fixture {
  explicit pool_fixture(const pool_options& options = {}, const test_options& settings = {})
      : cluster{settings, make_pool<worker>("worker", worker_function(log), options)} {}

  /// Sends these calls at once, and returns how many each node has served.
  std::map<std::string, int> burst(int count, std::int64_t ms) {
    std::vector<test_cluster::reply<Done>> replies;
    replies.reserve(static_cast<std::size_t>(count));
    for (auto id = 0; id < count; ++id)
      replies.push_back(cluster.request(pool, Work{id, ms}));
    std::map<std::string, int> served;
    for (const auto& reply : replies)
      ++served[value_of(reply.get()).node];
    return served;
  }

  std::shared_ptr<work_log> log = std::make_shared<work_log>();
  test_cluster cluster;
  worker::handle pool = cluster.pool<worker>("worker");
};

struct older_worker {
  using handle = caf::typed_actor<caf::result<Done>(Lookup)>;
};

older_worker::handle::behavior_type look_up(const instance_context& context) {
  return {[node = context.node()](const Lookup&) { return Done{node}; }};
}

class last_node final : public balancers::policy {
public:
  std::size_t pick(std::string_view, const balancers::choice& from, prng&) override {
    return from.nodes.size() - 1;
  }
};

}  // namespace

TEST_CASE("a pool spreads its calls over all instances of the selected nodes") {
  pool_fixture f{{.nodes = {"n1", "*3"}, .instances = 2}};
  std::vector<test_cluster::reply<Done>> replies;
  replies.reserve(40);
  for (auto id = 0; id < 40; ++id)
    replies.push_back(f.cluster.request(f.pool, Work{id, 100}));
  std::set<std::pair<std::string, std::uint32_t>> used;
  for (const auto& reply : replies)
    used.emplace(value_of(reply.get()).node, reply.get()->index);
  CHECK(used == decltype(used){{"n1", 0}, {"n1", 1}, {"n3", 0}, {"n3", 1}});
  CHECK(f.log->ids.size() == 40);
}

TEST_CASE("calls wait in the router, so a slow node gets few and a new node gets work at once") {
  pool_fixture f;
  f.log->slowdown["n2"] = 9;
  std::vector<test_cluster::reply<Done>> replies;
  replies.reserve(300);
  for (auto id = 0; id < 300; ++id)
    replies.push_back(f.cluster.request(f.pool, Work{id, 100}));
  f.cluster.run_for(2s);
  CHECK(f.cluster.add_node() == 4);
  std::map<std::string, int> served;
  for (const auto& reply : replies)
    ++served[value_of(reply.get()).node];
  CHECK(served["n2"] < 16);
  CHECK(served["n4"] > 50);
}

TEST_CASE("every balancing policy serves a pool, and so does one's own") {
  static const auto added =
      add_balancer({"last_node", "the last", [](const balancers::policy_options&) { return status{}; },
                    [](const balancers::policy_options&) -> std::unique_ptr<balancers::policy> {
                      return std::make_unique<last_node>();
                    }});
  REQUIRE(!added);
  for (const auto& policy : all_balancers()) {
    CAPTURE(policy.name);
    pool_fixture f{{.balancer = std::string{policy.name}, .concurrency = 100}};
    f.cluster.run_for(1s);
    static_cast<void>(f.burst(1, 0));
    f.cluster.run_for(100ms);
    const auto served = f.burst(60, 10);
    CHECK(served.size() == (policy.name == "local" || policy.name == "last_node" ? 1 : 3));
    CHECK((policy.name != "last_node" || served.contains("n3")));
  }
}

TEST_CASE("with a hashing policy, a key waits for its full node and holds up no other key") {
  pool_fixture f{{.balancer = "rendezvous"}};
  f.cluster.run_for(1s);
  std::map<std::string, std::string> homes;
  for (const auto* key : {"a", "b", "c", "d", "e", "f", "g", "h"})
    homes[key] = value_of(f.cluster.call(f.pool, Lookup{key})).node;
  const auto other = std::ranges::find_if(homes, [&](const auto& home) { return home.second != homes["a"]; });
  REQUIRE(other != homes.end());
  std::vector<test_cluster::reply<Done>> replies;
  replies.reserve(20);
  for (auto i = 0; i < 20; ++i)
    replies.push_back(f.cluster.request(f.pool, Lookup{"a", 1'000}));
  CHECK(value_of(f.cluster.call(f.pool, Lookup{other->first})).node == other->second);
  CHECK(!replies.front().ready());
  for (const auto& reply : replies)
    CHECK(value_of(reply.get()).node == homes["a"]);
}

TEST_CASE("a handler's rejection is final, and any other failure leaves the outcome unknown") {
  pool_fixture f{{.nodes = {"n1"}, .handler_timeout = 2s}};
  const auto call = [&](const char* how, std::int64_t ms = 1) {
    return f.cluster.call(f.pool, Work{0, ms, how});
  };
  CHECK(outcome_of(call("reject")) == "rejected precondition_failed");
  CHECK(error_message(call("reject").error()) == "not today");
  CHECK(outcome_of(call("error")) == "unknown_outcome unknown_outcome");
  CHECK(error_message(call("huge").error()).find("the limit is") != std::string::npos);
  CHECK(f.log->instances.size() == 1);

  CHECK(error_message(call("throw").error()).find("out of paper") != std::string::npos);
  CHECK(outcome_of(call("quit")) == "unknown_outcome unknown_outcome");
  CHECK(error_message(call("", 60'000).error()).find("handler-timeout") != std::string::npos);
  CHECK(outcome_of(call("")) == "ok");
  CHECK(f.log->instances.size() == 4);
  CHECK(f.log->ids.size() == 8);
  CHECK(!f.log->instances[2].lease_valid());
  CHECK(f.log->instances[3].lease_valid());
}

TEST_CASE("a node whose instances cannot start gets no calls") {
  pool_fixture f;
  f.log->broken_node = "n2";
  CHECK(!f.burst(30, 10).contains("n2"));
  f.log->broken_node.clear();
  f.cluster.run_for(11s);
  CHECK(f.burst(30, 10).contains("n2"));
}

TEST_CASE("an unknown pool, an oversized call and a full queue are refused at once") {
  pool_fixture f{{}, {.handles = {.requests_max = 10'000}}};
  REQUIRE(f.cluster.call(f.pool, Work{}));
  const auto began = f.cluster.now();
  const auto unknown = f.cluster.call(f.cluster.pool<worker>("wroker"), Work{});
  CHECK(outcome_of(unknown) == "rejected invalid_command");
  CHECK(error_message(unknown.error()).find("no pool or singleton \"wroker\"") != std::string::npos);
  CHECK(outcome_of(f.cluster.call(f.pool, Work{0, 0, std::string(2'000'000, 'x')})) == "rejected too_large");
  CHECK(outcome_of(f.cluster.call(f.pool, Lookup{std::string(5'000, 'k')})) == "rejected invalid_command");
  for (auto id = 0; id < 4'096; ++id)
    f.cluster.request(f.pool, Work{id, 60'000});
  const auto excess = f.cluster.call(f.pool, Work{});
  CHECK(outcome_of(excess) == "not_executed overloaded");
  CHECK(error_message(excess.error()).find("queue of the pool") != std::string::npos);
  CHECK(f.cluster.now() - began < 1s);
}

TEST_CASE("a call ends by its deadline, and says whether it may have run") {
  pool_fixture f{{.nodes = {"n1"}}};
  REQUIRE(f.cluster.call(f.pool, Work{1}));
  const auto hasty = f.cluster.pool<worker>("worker", 2s);
  auto began = f.cluster.now();
  const auto running = f.cluster.request(hasty, Work{2, 5'000});
  const auto queued = f.cluster.request(hasty, Work{3});
  CHECK(outcome_of(running.get()) == "unknown_outcome unknown_outcome");
  CHECK(outcome_of(queued.get()) == "not_executed overloaded");
  CHECK(f.cluster.now() - began <= 2s);
  f.cluster.run_for(5s);
  CHECK(f.log->ids == std::vector<std::int64_t>{1, 2});

  f.cluster.crash(1);
  f.cluster.run_for(2s);
  began = f.cluster.now();
  CHECK(outcome_of(f.cluster.call(hasty, Work{4})) == "not_executed no_instance");
  CHECK(f.cluster.now() - began <= 2s);
}

TEST_CASE("an overloaded pool starts no call that cannot finish, and so keeps its rate") {
  pool_fixture f{{.nodes = {"n1"}}};
  const auto hasty = f.cluster.pool<worker>("worker", 1s);
  std::vector<test_cluster::reply<Done>> replies;
  replies.reserve(500);
  for (auto id = 0; id < 500; ++id, f.cluster.run_for(10ms))
    replies.push_back(f.cluster.request(hasty, Work{id, 100}));
  std::map<std::string, std::size_t> outcomes;
  for (const auto& reply : replies)
    ++outcomes[outcome_of(reply.get())];
  CHECK(outcomes["ok"] >= 50);
  CHECK(outcomes["ok"] == f.log->ids.size());
  CHECK(outcomes["ok"] + outcomes["not_executed overloaded"] == replies.size());
}

TEST_CASE("after a crash, only an idempotent call runs again") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    pool_fixture f{{.nodes = {"n1", "n2"}, .balancer = "rendezvous", .concurrency = 8}, {.seed = seed}};
    f.cluster.run_for(1s);
    const auto home = value_of(f.cluster.call(f.pool, Lookup{"a"})).node;
    const auto lookup = f.cluster.request(f.pool, Lookup{"a", 500});
    std::vector<test_cluster::reply<Done>> replies;
    replies.reserve(12);
    for (auto id = 0; id < 12; ++id)
      replies.push_back(f.cluster.request(f.pool, Work{id, 500}));
    f.cluster.run_for(100ms);
    f.cluster.crash(number_of(home));
    CHECK(value_of(lookup.get()).node != home);
    CHECK(f.log->lookups["a"] == 3);
    CHECK(std::ranges::any_of(replies, [](const auto& reply) { return !reply.get(); }));
    for (std::int64_t id = 0; const auto& reply : replies) {
      CHECK((reply.get() || reply.get().error() == request_error::unknown_outcome));
      CHECK(std::ranges::count(f.log->ids, id++) <= 1);
    }
  }
}

TEST_CASE("each call runs once on a network that loses, repeats and reorders messages") {
  pool_fixture f{{.instances = 4}};
  f.cluster.run_for(1s);
  f.cluster.set_network_faults({.loss_percent = 15, .duplicate_percent = 30, .delay_max = 50ms});
  CHECK(f.burst(400, 20).size() == 3);
  CHECK(f.log->ids.size() == 400);
}

TEST_CASE("a pool serves without a majority, also through a node that has no instance") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    pool_fixture f{{.nodes = {"n1"}}, {.seed = seed}};
    REQUIRE(f.cluster.call(f.pool, Work{}));
    f.cluster.partition({1});
    f.cluster.crash(2);
    f.cluster.run_for(3s);
    CHECK(f.burst(5, 10)["n1"] == 5);
  }
}

TEST_CASE("a call goes to a node whose program has its message") {
  pool_fixture f;
  f.cluster.run_for(1s);
  const auto older = make_pool<older_worker>("worker", look_up);
  for (const auto node : {1, 2, 3}) {
    CHECK(f.burst(20, 10).size() == static_cast<std::size_t>(4 - node));
    f.cluster.restart(node, older);
    f.cluster.run_for(2s);
  }
  CHECK(outcome_of(f.cluster.call(f.pool, Work{})) == "rejected invalid_command");
  CHECK(outcome_of(f.cluster.call(f.cluster.pool<older_worker>("worker"), Lookup{"a"})) == "ok");
  // The older program has no key for it, so the grant that was checked would be the wrong one.
  CHECK(outcome_of(f.cluster.call(f.pool, Lookup{"a"})) == "rejected invalid_command");
}

TEST_CASE("a pool can be added to a running cluster, node by node") {
  const auto log = std::make_shared<work_log>();
  test_cluster cluster{{}, ledger_actor()};
  const auto pool = cluster.pool<worker>("worker");
  CHECK(outcome_of(cluster.call(pool, Work{})) == "rejected invalid_command");
  for (const auto node : {1, 2, 3}) {
    cluster.restart(node, ledger_actor(), make_pool<worker>("worker", worker_function(log)));
    cluster.run_for(2s);
    CHECK(outcome_of(cluster.call(pool, Work{})) == "ok");
  }
}

TEST_CASE("invalid names and options of pools are refused") {
  const auto refusal = [](const auto&... parts) -> std::string {
    try {
      const test_cluster cluster{{}, parts...};
      return "accepted";
    } catch (const std::invalid_argument& error) {
      return error.what();
    }
  };
  const auto pool = [](const char* name, const pool_options& options = {}) {
    return make_pool<older_worker>(name, look_up, options);
  };
  CHECK(refusal(pool("a/b")).find("needs a name") != std::string::npos);
  CHECK(refusal(pool("ledger"), ledger_actor()).find("two pools or actors") != std::string::npos);
  CHECK(refusal(pool("a", {.instances = 0})).find("1 to 100,000") != std::string::npos);
  CHECK(refusal(pool("a", {.instances = 60'000}), pool("b", {.instances = 60'000})).find("limit") !=
        std::string::npos);
  CHECK(refusal(pool("a", {.balancer = "fastest"})).find("unknown policy") != std::string::npos);
  CHECK(refusal(pool("a", {.lease = 10ms})).find("lease of 1 s") != std::string::npos);
  CHECK(refusal(make_singleton<older_worker>("a", look_up, {.instances = 2})).find("one instance") !=
        std::string::npos);
  pool_fixture f;
  CHECK_THROWS_AS(static_cast<void>(f.cluster.pool<worker>("worker", 0ms)), std::invalid_argument);
}

}  // namespace pools_test
