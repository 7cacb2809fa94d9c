// SPDX-License-Identifier: BSD-3-Clause
// C++ workers that take their tasks from a queue, in a simulated cluster.
#include "tests/workflows/program.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

namespace workflows_test {

namespace {

/// The run "GROUP" performs `number` tasks in that group. One whose key ends with "!" is urgent.
script::function fan_out(const quorate::task_options& options = {}) {
  return [options](const Begin& begin, quorate::flow& flow) {
    auto own = options;
    own.group = begin.run;
    own.priority += begin.run.ends_with('!') ? 1 : 0;
    const std::vector<Square> tasks(static_cast<std::size_t>(begin.number), Square{begin.number});
    std::string failures;
    for (const auto& result : flow.perform_all<std::int64_t>(tasks, own))
      failures += result ? "" : result.reason();
    return failures.empty() ? "done" : failures;
  };
}

/// Takes `time` for each task, and an hour for those of the run "long".
struct timed_worker {
  timed_worker(office& o, std::chrono::milliseconds time, const quorate::consumer_options& options = {}) {
    actor = o.cluster.system().spawn([this, time](caf::event_based_actor* self) -> caf::behavior {
      return {
          [this, self, time](const Square&, const quorate::event_info& info) {
            attempts.push_back(info);
            auto promise = self->make_response_promise<std::int64_t>();
            self->run_delayed(info.key == "long" ? 1h : time,
                              [promise]() mutable { promise.deliver(std::int64_t{1}); });
            return promise;
          },
          [this](const quorate::subscription_ended& end) { reason = quorate::error_message(end.reason); }};
    });
    tasks = o.cluster.serve_tasks<script, Square, std::int64_t>("script", "squarer", actor, options);
  }
  timed_worker(const timed_worker&) = delete;
  timed_worker& operator=(const timed_worker&) = delete;
  ~timed_worker() { caf::anon_send_exit(actor, caf::exit_reason::user_shutdown); }

  [[nodiscard]] std::string keys() const {
    std::string joined;
    for (const auto& attempt : attempts)
      joined += attempt.key.value_or("");
    return joined;
  }

  std::vector<quorate::event_info> attempts;
  std::string reason;
  caf::actor actor;
  quorate::subscription tasks;
};

}  // namespace

TEST_CASE("all workers share the tasks of one run") {
  office o{fan_out()};
  const timed_worker first{o, 100ms};
  const timed_worker second{o, 100ms};
  const timed_worker third{o, 100ms};
  o.cluster.run_for(1s);
  o.start("a", 30);
  CHECK(o.result("a", 1300ms) == "done");
  for (const auto* worker : {&first, &second, &third})
    CHECK(worker->attempts.size() == 10);
}

TEST_CASE("tasks begin by priority, and within it the groups take turns") {
  office o{fan_out()};
  for (const auto& [key, count] : {std::pair{"a", 4}, {"b", 2}, {"c!", 2}}) {
    o.start(key, count);
    o.cluster.run_until_idle();
  }
  const timed_worker worker{o, 1ms};
  CHECK(o.result("a") == "done");
  CHECK(worker.keys() == "c!c!ababaa");
}

TEST_CASE("a long task holds only its slot, and a worker that stops returns it without using an attempt") {
  office o{fan_out({.attempts_max = 1, .heartbeat_timeout = 2min})};
  auto first = std::make_unique<timed_worker>(o, 1ms, quorate::consumer_options{.concurrency = 2});
  o.start("long", 1);
  o.cluster.run_for(40s);
  o.start("a", 900);
  CHECK(o.result("a") == "done");
  const auto earlier = first->attempts.front();
  first.reset();
  o.cluster.run_for(5min);
  const timed_worker second{o, 1ms};
  o.cluster.run_for(1s);
  REQUIRE(second.keys() == "long");
  CHECK(second.attempts[0].attempt == 1);
  CHECK(second.attempts[0].id == earlier.id);
  CHECK(second.attempts[0].epoch > earlier.epoch);
  CHECK(o.cluster.call(o.runs, quorate::task_heartbeat{earlier.token})->cancelled);
  CHECK(!o.cluster.call(o.runs, quorate::task_heartbeat{second.attempts[0].token})->cancelled);
}

TEST_CASE("a cancelled subscription finishes its open task, and takes no other") {
  office o{fan_out()};
  const timed_worker worker{o, 20s};
  o.start("a", 1);
  o.start("b", 1);
  o.cluster.run_for(1s);
  worker.tasks.cancel();
  REQUIRE(worker.attempts.size() == 1);
  CHECK(o.result(worker.keys(), 30s) == "done");
  o.cluster.run_for(5s);
  CHECK(worker.attempts.size() == 1);
}

TEST_CASE(
    "after handler_timeout another worker gets the task, which counts only if the worker counts attempts") {
  auto counts = false;
  SUBCASE("by default") {}
  SUBCASE("with attempts_max") {
    counts = true;
  }
  office o{fan_out({.pause = 1ms})};
  const timed_worker first{o, 1ms, {.handler_timeout = 20s, .attempts_max = counts ? 3U : 0U}};
  o.start("long", 1);
  o.cluster.run_for(1s);
  const timed_worker second{o, 1ms};
  o.cluster.run_for(15s);
  CHECK(second.attempts.empty());
  o.cluster.run_for(5s);
  REQUIRE(second.attempts.size() == 1);
  CHECK(second.attempts[0].attempt == (counts ? 2 : 1));
}

TEST_CASE("a lone worker finishes a task that takes longer than its handler_timeout, once") {
  office o{fan_out({.attempts_max = 1})};
  const timed_worker worker{o, 50s, {.handler_timeout = 10s}};
  o.start("a", 1);
  CHECK(o.result("a", 1min) == "done");
  o.cluster.run_for(5s);
  CHECK(worker.attempts.size() == 1);
}

TEST_CASE("only the workers of a named queue get its tasks") {
  office o{fan_out({.queue = "gpu"})};
  const timed_worker plain{o, 1ms};
  o.start("a", 2);
  o.cluster.run_for(5s);
  const timed_worker named{o, 1ms, {.queue = "gpu"}};
  CHECK(o.result("a") == "done");
  CHECK(plain.attempts.empty());
}

TEST_CASE("a cancelled task that waits in its queue ends at once") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto task = flow.start_perform<std::int64_t>(Square{});
    flow.cancel(task);
    return flow.wait(task).reason();
  }};
  o.start("a");
  CHECK(o.result("a", 1s) == "cancelled");
}

TEST_CASE("an idle worker does not write, and a task reaches it while a node is down") {
  office o{fan_out()};
  const timed_worker worker{o, 1ms};
  o.cluster.run_for(15s);
  const auto before = o.cluster.backlog("runs");
  o.cluster.run_for(3min);
  CHECK(o.cluster.backlog("runs") == before);
  for (const auto node : {1, 2, 3}) {
    o.cluster.crash(node);
    o.start(std::to_string(node), 3);
    CHECK(o.result(std::to_string(node), 8s) == "done");
    o.cluster.restart(node);
    o.cluster.run_for(2s);
  }
  CHECK(worker.attempts.size() == 9);
}

TEST_CASE("a second worker of events does not stall a shard behind a long event") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.publish(Say{begin.run, begin.number == 0 ? "short" : "long"});
    return std::string{};
  }};
  std::set<std::string> handled;
  const auto start_consumer = [&] {
    const auto worker = o.cluster.system().spawn([&handled](caf::event_based_actor* self) -> caf::behavior {
      return {[&handled, self](const Say& say, const quorate::event_info&) {
        handled.insert(say.run);
        auto promise = self->make_response_promise<void>();
        self->run_delayed(say.text == "long" ? 4min : 0min, [promise]() mutable { promise.deliver(); });
        return promise;
      }};
    });
    REQUIRE(
        o.cluster.consume<quorate::workflow<script>, Say>("script", "listener", worker, {.concurrency = 16}));
    return worker;
  };
  const auto first = start_consumer();
  for (int number = 0; number < 8; ++number)
    o.start("long" + std::to_string(number), 1);
  const auto second = start_consumer();
  o.cluster.run_for(20s);
  for (int number = 0; number < 8; ++number)
    o.start("short" + std::to_string(number));
  CHECK(o.cluster.run_until([&] { return handled.size() == 16; }, 3s));
  for (const auto& worker : {first, second})
    caf::anon_send_exit(worker, caf::exit_reason::user_shutdown);
}

TEST_CASE("a worker whose handler returns another type is told so, and uses no attempt") {
  office o{fan_out({.attempts_max = 1})};
  std::string reason;
  const auto actor = o.cluster.system().spawn([&]() -> caf::behavior {
    return {[](const Square&, const quorate::event_info&) { return std::string{"one"}; },
            [&](const quorate::subscription_ended& end) { reason = quorate::error_message(end.reason); }};
  });
  const auto tasks = o.cluster.serve_tasks<script, Square, std::int64_t>("script", "squarer", actor);
  o.start("a", 1);
  o.cluster.run_for(20s);
  CHECK(contains(reason, "that serve_tasks names, which is int64_t"));
  const timed_worker worker{o, 1ms};
  CHECK(o.result("a") == "done");
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
}

TEST_CASE("invalid options of a task or a worker get one clear error") {
  office o{fan_out({.priority = 100})};
  CHECK(contains(quorate::error_message(o.cluster.call(o.runs, Begin{"a!", 1}).error()), "priority is 101"));
  CHECK(contains(quorate::error_message(o.cluster.call(o.runs, Begin{std::string(256, 'g'), 1}).error()),
                 "255 bytes"));
  const std::string reserved{"\0{queue/Square\0}", 16};
  CHECK(contains(quorate::error_message(o.cluster.call(o.runs, Begin{reserved, 1}).error()), "cannot begin"));
  const timed_worker worker{o, 1ms, {.queue = std::string(256, 'q')}};
  o.cluster.run_for(1s);
  CHECK(contains(worker.reason, "255 bytes"));
}

}  // namespace workflows_test
