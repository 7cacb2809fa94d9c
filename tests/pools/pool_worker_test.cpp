// SPDX-License-Identifier: BSD-3-Clause
// A pool as the worker of a workflow.
#include "tests/pools/workers.hpp"

#include <quorate/pool_worker.hpp>

#include <doctest/doctest.h>

namespace pools_test {

namespace {

/// Its input is also its task.
struct errand {
  static constexpr std::string_view keyspace = "errands";
  static std::string key(const Work& work) { return std::to_string(work.id); }

  [[nodiscard]] std::string run(const Work& work, quorate::flow& flow) const {
    task_options options{.attempts_max = 2};
    if (work.how == "watched")
      options.heartbeat_timeout = 4s;
    const auto done = flow.perform<Done>(work, options);
    return done ? done->node : done.reason();
  }
};

struct clerk {
  using handle = caf::typed_actor<caf::result<Done>(Lookup)>;
};

pool_definition default_tasks() {
  return quorate::make_pool_worker<errand, Work, worker>("tasks", "errand", "worker");
}

struct errand_fixture {
  explicit errand_fixture(const pool_definition& tasks = default_tasks(), std::uint32_t concurrency = 8)
      : cluster{
            {},
            make_workflow<errand>("errand"),
            make_pool<worker>("worker", worker_function(log), {.nodes = {"n1"}, .concurrency = concurrency}),
            tasks} {}

  std::string result_of(std::int64_t id) {
    return value_of(cluster.call(runs, await_run{std::to_string(id)}));
  }

  std::shared_ptr<work_log> log = std::make_shared<work_log>();
  test_cluster cluster;
  workflow_handle<errand> runs = cluster.workflow<errand>("errand");
};

}  // namespace

TEST_CASE("a pool runs each task of a workflow once, while the other nodes restart") {
  errand_fixture f;
  for (auto id = 0; id < 24; ++id) {
    REQUIRE(f.cluster.call(f.runs, Work{id, 500}));
    if (id % 8 == 7) {
      f.cluster.stop(2 + id / 8 % 2);
      f.cluster.restart(2 + id / 8 % 2);
      f.cluster.run_for(2s);
    }
  }
  for (auto id = 0; id < 24; ++id)
    CHECK(f.result_of(id) == "n1");
  CHECK(f.log->ids.size() == 24);
}

TEST_CASE("a pool's rejection fails the step, its error uses an attempt, and its absence none") {
  errand_fixture f{
      make_pool_worker<errand, Work, worker>("tasks", "errand", "worker", {.handler_timeout = 2s})};
  REQUIRE(f.cluster.call(f.runs, Work{1, 0, "reject"}));
  CHECK(f.result_of(1) == "not today");
  REQUIRE(f.cluster.call(f.runs, Work{2, 0, "error"}));
  CHECK(f.result_of(2).starts_with("the handler has failed"));
  CHECK(f.log->ids == std::vector<std::int64_t>{1, 2, 2});

  f.cluster.stop(1);
  REQUIRE(f.cluster.call(f.runs, Work{3}));
  f.cluster.run_for(30s);
  f.cluster.restart(1);
  CHECK(f.result_of(3) == "n1");
}

TEST_CASE("tasks that wait for a busy pool use no attempt, and begin once") {
  errand_fixture f{default_tasks(), 1};
  REQUIRE(f.cluster.call(f.runs, Work{1, 25'000}));
  f.cluster.run_for(2s);
  for (const auto id : {2, 3})
    REQUIRE(f.cluster.call(f.runs, Work{id, 10, "watched"}));
  for (const auto id : {1, 2, 3})
    CHECK(f.result_of(id) == "n1");
  f.cluster.run_for(5s);
  CHECK(f.log->ids.size() == 3);
}

TEST_CASE("the heartbeat timeout of a task runs while an older one is open") {
  errand_fixture f;
  REQUIRE(f.cluster.call(f.runs, Work{1, 200'000}));
  REQUIRE(f.cluster.call(f.runs, Work{2, 200'000, "watched"}));
  CHECK(f.result_of(2) == "The worker has sent no heartbeat in time.");
}

TEST_CASE("the death of a worker counts as an attempt within about ten seconds") {
  auto tasks = default_tasks();
  tasks.options.nodes = {"n2"};
  errand_fixture f{tasks};
  REQUIRE(f.cluster.call(f.runs, Work{1, 200'000}));
  for (const auto begun : {1U, 2U}) {
    REQUIRE(f.cluster.run_until([&] { return f.log->ids.size() == begun; }, 14s));
    f.cluster.crash(2);
    f.cluster.restart(2);
  }
  CHECK(f.result_of(1) == "The worker has died, or has lost its connection.");
}

TEST_CASE("a handler that has begun does not see the withdrawal of its call") {
  std::optional<pool_call_status> call;
  const auto keep = [&call](clerk::handle::pointer self,
                            const instance_context& context) -> clerk::handle::behavior_type {
    return {[&call, self, context](const Lookup&) {
      call = context.call();
      auto promise = self->make_response_promise<Done>();
      self->run_delayed(5s, [promise]() mutable { promise.deliver(Done{"late"}); });
      return promise;
    }};
  };
  const auto as_lookup = [](const Work&, const event_info&) { return Lookup{}; };
  test_cluster cluster{{},
                       make_workflow<errand>("errand"),
                       make_pool<clerk>("clerk", keep),
                       make_pool_worker<errand, Work, clerk>("tasks", "errand", "clerk", {}, as_lookup)};
  const auto runs = cluster.workflow<errand>("errand");
  REQUIRE(cluster.call(runs, Work{1}));
  cluster.run_for(3s);
  CHECK(!call.value().should_stop());
  CHECK(value_of(cluster.call(runs, await_run{"1"})) == "late");
}

TEST_CASE("an instance of a pool sends a heartbeat, and defers its task") {
  std::string token;
  const auto defer = [&token](clerk::handle::pointer self,
                              const instance_context& context) -> clerk::handle::behavior_type {
    return {[&token, self,
             runs = context.cluster().workflow<errand>("errand")](const Lookup& task) -> caf::result<Done> {
      self->request(runs, caf::infinite, task_heartbeat{task.key, "asked"})
          .then([&token, task](const task_status&) { token = task.key; });
      return defer_task();
    }};
  };
  const auto with_token = [](const Work&, const event_info& info) { return Lookup{info.token}; };
  test_cluster cluster{{},
                       make_workflow<errand>("errand"),
                       make_pool<clerk>("clerk", defer),
                       make_pool_worker<errand, Work, clerk>("tasks", "errand", "clerk", {}, with_token)};
  const auto runs = cluster.workflow<errand>("errand");
  REQUIRE(cluster.call(runs, Work{1}));
  cluster.run_for(20s);
  CHECK(value_of(cluster.call(runs, show_run{"1"})).steps.at(0).progress ==
        std::vector<std::string>{"asked"});
  REQUIRE(cluster.call(runs, complete_task{token, Done{.node = "elsewhere"}}));
  CHECK(value_of(cluster.call(runs, await_run{"1"})) == "elsewhere");
}

TEST_CASE("a task's ID can be passed on to the pool") {
  const auto with_id = [](const Work& work, const event_info& info) { return Lookup{info.id, work.ms}; };
  errand_fixture f{make_pool_worker<errand, Work, worker>("tasks", "errand", "worker", {}, with_id)};
  for (const auto id : {1, 2}) {
    REQUIRE(f.cluster.call(f.runs, Work{id}));
    CHECK(f.result_of(id) == "n1");
  }
  CHECK(f.log->lookups.size() == 2);
}

}  // namespace pools_test
