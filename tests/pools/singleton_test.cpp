// SPDX-License-Identifier: BSD-3-Clause
// Singletons and fences in a test_cluster.
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

#include <numeric>

namespace pools_test {

namespace {

struct singleton_fixture {
  explicit singleton_fixture(const test_options& settings = {}, const pool_options& options = {})
      : cluster{settings, ledger_actor(), make_singleton<worker>("worker", worker_function(log), options),
                make_pool<worker>("helpers", worker_function(helpers))} {}

  [[nodiscard]] std::ptrdiff_t valid_instances() const {
    return std::ranges::count_if(log->instances, &instance_context::lease_valid);
  }
  /// Runs the cluster until another instance has started, and returns how long that took.
  std::chrono::milliseconds await_successor() {
    const auto began = cluster.now();
    const auto before = log->instances.size();
    auto most = valid_instances();
    REQUIRE(cluster.run_until([&] {
      most = std::max(most, valid_instances());
      return log->instances.size() > before;
    }));
    CHECK(most == 1);
    CHECK(log->instances.back().token() > log->instances[before - 1].token());
    return cluster.now() - began;
  }

  std::shared_ptr<work_log> log = std::make_shared<work_log>();
  std::shared_ptr<work_log> helpers = std::make_shared<work_log>();
  test_cluster cluster;
  worker::handle single = cluster.pool<worker>("worker");
};

struct dispatcher {
  using handle = caf::typed_actor<caf::result<void>(Lookup)>;
};

}  // namespace

TEST_CASE("a pool that becomes a singleton never runs as both") {
  const auto as_pool = std::make_shared<work_log>();
  const auto as_singleton = std::make_shared<work_log>();
  test_cluster cluster{{}, make_pool<worker>("worker", worker_function(as_pool))};
  REQUIRE(cluster.call(cluster.pool<worker>("worker"), Work{}));
  for (auto node = 1; node <= 3; ++node) {
    CHECK(as_singleton->instances.empty());
    cluster.restart(node, make_singleton<worker>("worker", worker_function(as_singleton)));
    cluster.run_for(15s);
  }
  CHECK(as_singleton->instances.size() == 1);
}

TEST_CASE("a singleton has one instance, which follows its node's crash, partition and stop") {
  for (const std::string protocol : {"mencius", "paxos", "raft"}) {
    CAPTURE(protocol);
    singleton_fixture f{{.protocol = protocol}};
    const auto first = value_of(f.cluster.call(f.single, Work{}));
    f.cluster.run_for(12s);
    CHECK(f.log->instances.size() == 1);
    CHECK(f.cluster.node_of("worker") == number_of(first.node));

    f.cluster.crash(number_of(first.node));
    const auto after_crash = f.await_successor();
    CHECK((after_crash > 4s && after_crash <= 6s));
    f.cluster.restart(number_of(first.node));
    f.cluster.run_for(2s);

    f.cluster.partition({f.cluster.node_of("worker")});
    CHECK(f.await_successor() <= 6s);
    CHECK(outcome_of(f.cluster.call(f.single, Bill{"a", 1})) == "ok");
    f.cluster.heal();
    f.cluster.run_for(3s);

    const auto began = f.cluster.now();
    f.cluster.stop(f.cluster.node_of("worker"));
    const auto last = value_of(f.cluster.call(f.single, Work{}));
    CHECK(last.token == f.log->instances.back().token());
    CHECK(f.log->instances.size() == 4);
    CHECK(f.cluster.now() - began <= 500ms);
  }
}

TEST_CASE("a group that has seen its successor refuses every command of a stale instance") {
  for (const auto* keyspace : {"", "accounts"}) {
    singleton_fixture f{{.handles = {.keyspace = keyspace}}};
    CHECK(outcome_of(f.cluster.call(f.single, Bill{"a", 1})) == "ok");
    const auto stale = f.cluster.duplicate_singleton<worker>("worker");
    CHECK(!f.log->instances.front().lease_valid());
    CHECK(outcome_of(f.cluster.call(f.single, Bill{"a", 2})) == "ok");

    const auto refused = f.cluster.call(stale, Bill{"a", 3});
    CHECK(outcome_of(refused) == "rejected precondition_failed");
    CHECK(error_message(refused.error()).find("a later instance") != std::string::npos);
    CHECK(value_of(f.cluster.call(f.cluster.actor<ledger>("ledger"), LastDay{"a"})) == 2);
    // These need no explicit fence.
    auto& handles = f.log->instances.front().cluster();
    const auto unfenced = f.cluster.call(handles.actor<ledger>("ledger"), Bill{"a", 3});
    CHECK(outcome_of(unfenced) == "rejected precondition_failed");
    CHECK(value_of(f.cluster.call(handles.actor<ledger>("ledger"), LastDay{"a"})) == 2);
    CHECK(outcome_of(f.cluster.call(f.cluster.actor<ledger>("ledger"), Bill{"a", 4})) == "ok");
  }
}

TEST_CASE("a sender's calls reach a singleton in order, and none fails, while all nodes restart") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    singleton_fixture f{{.seed = seed}};
    const auto helpers = f.cluster.pool<worker>("helpers");
    std::vector<test_cluster::reply<Done>> replies;
    std::int64_t sent = 0;
    const auto load = [&] {
      for (auto i = 0; i < 100; ++i, ++sent) {
        replies.push_back(f.cluster.request(f.single, Work{sent, sent % 7 * 40}));
        replies.push_back(f.cluster.request(helpers, Work{sent, sent % 3 * 10}));
      }
    };
    for (const auto node : {1, 2, 3}) {
      load();
      f.cluster.run_for(100ms);
      load();
      f.cluster.stop(node);
      load();
      f.cluster.restart(node);
      f.cluster.run_for(1s);
    }
    CHECK(std::ranges::all_of(replies, [](const auto& reply) { return outcome_of(reply.get()) == "ok"; }));
    std::vector<std::int64_t> expected(static_cast<std::size_t>(sent));
    std::iota(expected.begin(), expected.end(), 0);
    CHECK(f.log->ids == expected);
    CHECK(f.helpers->ids.size() == expected.size());
    CHECK(f.log->instances.size() > 1);
  }
}

TEST_CASE("a singleton restarts with a higher token, and moves after three failures in a row") {
  singleton_fixture f;
  const auto first = value_of(f.cluster.call(f.single, Work{}));
  CHECK(!f.cluster.call(f.single, Work{0, 0, "throw"}));
  const auto second = value_of(f.cluster.call(f.single, Work{}));
  CHECK(second.node == first.node);
  CHECK(second.token > first.token);

  f.log->broken_node = first.node;
  CHECK(!f.cluster.call(f.single, Work{0, 0, "throw"}));
  const auto third = value_of(f.cluster.call(f.single, Work{}));
  CHECK(third.node != first.node);
  CHECK(third.token > second.token);
}

TEST_CASE("a singleton that fails on every node is started less and less often") {
  auto starts = 0;
  const auto fail = [&]() -> dispatcher::handle::behavior_type {
    ++starts;
    throw std::runtime_error{"no licence"};
  };
  test_cluster cluster{{}, make_singleton<dispatcher>("broken", fail)};
  cluster.run_for(30s);
  starts = 0;
  cluster.run_for(30s);
  CHECK(starts >= 9);
  CHECK(starts <= 36);
}

TEST_CASE("without a majority a singleton stops within 4 s, and returns with the majority") {
  singleton_fixture f;
  const auto holder = f.cluster.node_of("worker");
  const auto long_call = f.cluster.request(f.single, Work{1, 8'000});
  f.cluster.run_for(100ms);
  f.cluster.partition({holder});
  f.cluster.crash(holder % 3 + 1);
  f.cluster.run_for(4s);
  CHECK(f.valid_instances() == 0);
  CHECK(outcome_of(long_call.get()) == "unknown_outcome unknown_outcome");
  CHECK(classify(f.cluster.call(f.cluster.pool<worker>("worker", 3s), Work{2}).error()) ==
        request_error::not_executed);
  f.cluster.heal();
  CHECK(outcome_of(f.cluster.call(f.single, Work{3})) == "ok");
  CHECK(f.log->ids == std::vector<std::int64_t>{1, 3});
}

TEST_CASE("a singleton stays while calendar clocks jump, and needs no replicated actor") {
  const auto log = std::make_shared<work_log>();
  test_cluster cluster{{}, make_singleton<worker>("worker", worker_function(log), {.nodes = {"n2", "n3"}})};
  CHECK(cluster.node_of("worker") != 1);
  for (const auto node : {1, 2, 3}) {
    cluster.set_wall_clock(node, node == 2 ? -24h : 24h);
    cluster.run_for(6s);
  }
  CHECK(log->instances.size() == 1);
  CHECK(log->instances.front().lease_valid());
}

TEST_CASE("a stop waits for a singleton's open call only as long as its drain") {
  singleton_fixture f{{}, {.drain = 2s}};
  const auto holder = f.cluster.node_of("worker");
  const auto quick = f.cluster.request(f.single, Work{1, 1'500});
  const auto slow = f.cluster.request(f.single, Work{2, 20'000});
  f.cluster.run_for(100ms);
  const auto began = f.cluster.now();
  f.cluster.stop(holder);
  CHECK(f.cluster.now() - began < 3s);
  CHECK(outcome_of(quick.get()) == "ok");
  CHECK(error_message(slow.get().error()).find("drain") != std::string::npos);
}

TEST_CASE("a singleton consumes events, and passes them to a pool as itself") {
  const auto log = std::make_shared<work_log>();
  const auto users = std::make_shared<std::vector<std::string>>();
  using with_events = dispatcher::handle::extend<caf::result<void>(Bill, event_info)>;
  const auto dispatch = [users](with_events::pointer self,
                                const instance_context& context) -> with_events::behavior_type {
    context.cluster().consume_async<ledger, Bill>("ledger", "jobs", with_events{self}, {.concurrency = 4});
    return {[](const Lookup&) {},
            [=](const Bill& bill, const event_info&) {
              auto promise = self->make_response_promise<void>();
              self->request(context.cluster().pool<worker>("helpers"), caf::infinite, Work{bill.day, 10})
                  .then([=](const Done& done) mutable {
                    users->push_back(done.text);
                    promise.deliver();
                  });
              return promise;
            }};
  };
  test_cluster cluster{{},
                       ledger_actor(),
                       make_singleton<dispatcher>("dispatcher", dispatch),
                       make_pool<worker>("helpers", worker_function(log))};
  for (std::int64_t day = 1; day <= 6; ++day) {
    REQUIRE(cluster.call(cluster.actor<ledger>("ledger"), Billed{std::to_string(day), day, 1}));
    REQUIRE(cluster.run_until(
        [&] { return std::ranges::count(log->ids, day) > 0 && std::ssize(*users) >= day; }));
    if (day == 3)
      cluster.crash(cluster.node_of("dispatcher"));
  }
  CHECK(users->back() == "pool/dispatcher");
}

}  // namespace pools_test
