// SPDX-License-Identifier: BSD-3-Clause
// Heartbeats and progress of tasks, and tasks that another process completes.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

/// Cancels its task at a Nudge.
script::function one_task(const quorate::task_options& options) {
  return [options](const Begin& begin, quorate::flow& flow) {
    const auto task = flow.start_perform<std::int64_t>(Square{begin.number}, options);
    if (flow.wait_first({task, quorate::flow::signal<Nudge>()}) == 1)
      flow.cancel(task);
    const auto result = flow.wait(task);
    return result ? std::to_string(*result) : result.reason();
  };
}

/// A worker that notes its attempts, and defers them or never responds.
struct idle_worker {
  idle_worker(office& o, bool defers) {
    const auto worker =
        o.cluster.system().spawn([this, defers](caf::event_based_actor* self) -> caf::behavior {
          const auto promises = std::make_shared<std::vector<caf::response_promise>>();
          self->attach_functor([promises] { promises->clear(); });
          return {[this, self, defers,
                   promises](const Square&, const quorate::event_info& info) -> caf::result<std::int64_t> {
                    attempts.push_back(info);
                    if (defers)
                      return quorate::defer_task();
                    promises->push_back(self->make_response_promise());
                    return caf::delegated<std::int64_t>{};
                  },
                  [self](const quorate::subscription_ended&) { self->quit(); }};
        });
    o.cluster.serve_tasks<script, Square, std::int64_t>("script", "squarer", worker);
    actor = worker;
  }
  idle_worker(const idle_worker&) = delete;
  idle_worker& operator=(const idle_worker&) = delete;
  ~idle_worker() { caf::anon_send_exit(actor, caf::exit_reason::user_shutdown); }

  std::vector<quorate::event_info> attempts;
  caf::actor actor;
};

bool goes_on(office& o, const quorate::event_info& attempt, std::optional<std::string> progress = {}) {
  const auto status = o.cluster.call(o.runs, quorate::task_heartbeat{attempt.token, std::move(progress)});
  REQUIRE(status);
  return !status->cancelled;
}

}  // namespace

TEST_CASE("an attempt ends when its heartbeats stop, and the next one gets its progress") {
  office o{one_task({.attempts_max = 2, .pause = 10ms, .heartbeat_timeout = 2s})};
  o.start("a");
  o.cluster.run_for(10s);
  idle_worker worker{o, false};
  o.cluster.run_for(1s);
  for (int second = 0; second < 8; ++second) {
    REQUIRE(worker.attempts.size() == 1);
    REQUIRE(
        goes_on(o, worker.attempts[0], second < 7 ? std::optional{std::to_string(second)} : std::nullopt));
    o.cluster.run_for(1s);
  }
  CHECK(o.show("a").steps.at(0).progress == std::vector<std::string>{"6"});
  o.cluster.run_for(3s);
  REQUIRE(worker.attempts.size() == 2);
  CHECK(worker.attempts[1].progress == "6");
  CHECK(worker.attempts[1].id == worker.attempts[0].id);
  CHECK(!goes_on(o, worker.attempts[0], "late"));
  // The second attempt sends no heartbeat at all.
  CHECK(o.result("a") == "The worker has sent no heartbeat in time.");
}

TEST_CASE("an outage of the cluster does not count as a missing heartbeat") {
  office o{one_task({.attempts_max = 1, .heartbeat_timeout = 3s})};
  idle_worker worker{o, true};
  o.start("a");
  o.cluster.run_for(2s);
  REQUIRE(goes_on(o, worker.attempts.at(0)));
  o.cluster.skip(1min);
  o.cluster.run_for(1500ms);
  REQUIRE(goes_on(o, worker.attempts.at(0)));
  o.cluster.skip(1min);
  CHECK(o.result("a") == "The worker has sent no heartbeat in time.");
}

TEST_CASE("a cancelled task that no worker has begun ends at its heartbeat timeout") {
  office o{one_task({.heartbeat_timeout = 3s})};
  o.start("a");
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  CHECK(o.result("a") == "cancelled");
}

TEST_CASE("a worker learns of a cancellation, and decides the task's result") {
  office o{one_task({})};
  idle_worker worker{o, true};
  o.start("a");
  o.cluster.run_for(2s);
  REQUIRE(worker.attempts.size() == 1);
  const auto attempt = worker.attempts[0];
  CHECK(goes_on(o, attempt));
  std::string expected;
  SUBCASE("it gives up") {
    REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
    CHECK(!goes_on(o, attempt));
    REQUIRE(o.cluster.call(o.runs, quorate::fail_task{attempt.token, "stopped"}));
    expected = "cancelled";
  }
  SUBCASE("it has finished") {
    REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
    REQUIRE(o.cluster.call(o.runs, quorate::complete_task{attempt.token, 7}));
    expected = "7";
  }
  SUBCASE("the run has ended") {
    REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"a"}));
    CHECK(!goes_on(o, attempt));
    expected = "run_cancelled: the run was cancelled";
  }
  CHECK(o.result("a") == expected);
}

TEST_CASE("another process completes a deferred task, once") {
  office o{one_task({.pause = 10ms})};
  idle_worker worker{o, true};
  for (const auto* key : {"a", "b"})
    o.start(key);
  o.cluster.run_for(1min);
  REQUIRE(worker.attempts.size() == 2);
  std::ranges::sort(worker.attempts, {}, &quorate::event_info::key);
  const auto token = worker.attempts[0].token;
  const auto refusal = [&](auto message) {
    return quorate::error_message(o.cluster.call(o.runs, std::move(message)).error());
  };
  CHECK(contains(refusal(quorate::complete_task{token, std::string{"text"}}), "needs a result of the type"));
  CHECK(contains(refusal(quorate::complete_task{"nonsense", 1}), "token"));
  CHECK(contains(refusal(quorate::task_heartbeat{token, std::string(5'000, 'x')}), "4 KiB"));
  for (int repetition = 0; repetition < 2; ++repetition)
    REQUIRE(o.cluster.call(o.runs, quorate::fail_task{token, "once"}));
  o.cluster.run_for(5s);
  REQUIRE(worker.attempts.size() == 3);
  for (const auto result : {5, 6})
    REQUIRE(o.cluster.call(o.runs, quorate::complete_task{worker.attempts[2].token, result}));
  REQUIRE(o.cluster.call(o.runs, quorate::fail_task{worker.attempts[1].token, "no", true}));
  CHECK(o.result("a") == "5");
  CHECK(o.result("b") == "no");
}

}  // namespace workflows_test
