// SPDX-License-Identifier: BSD-3-Clause
// A singleton that passes durable jobs to a pool. docs/guides/pools.md links to this program.
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

namespace pools_test {

struct Render {
  std::string order;
  std::int64_t ms = 0;
  QUORATE_FIELDS(Render, order, ms)
};
struct Pdf {
  std::string order;
  QUORATE_FIELDS(Pdf, order)
};
struct HasPdf {
  std::string order;
  QUORATE_FIELDS(HasPdf, order)
};

}  // namespace pools_test

QUORATE_MESSAGE_BLOCK(1, pools_test::Render, pools_test::Pdf, pools_test::HasPdf)

namespace pools_test {

namespace {

struct invoices {
  static std::string key(const Render& m) { return m.order; }
  static std::string key(const Pdf& m) { return m.order; }
  static std::string key(const HasPdf& m) { return m.order; }

  void on(const Render& job, quorate::state& state) const { state.publish(job); }
  void on(const Pdf& result, quorate::state& state) const {
    auto pdf = state.entity().value<Pdf>("pdf");
    if (!pdf.get())  // a job may run twice, and its first result counts
      pdf.put(result);
  }
  [[nodiscard]] bool on(const HasPdf&, const quorate::state& state) const {
    return state.entity().value<Pdf>("pdf").get().has_value();
  }
};

struct renderer {
  using handle = caf::typed_actor<caf::result<Pdf>(Render)>;
};

struct scheduler {
  using handle = caf::typed_actor<caf::result<std::string>(std::string)>;
};
using job_worker = scheduler::handle::extend<caf::result<void>(Render, quorate::event_info),
                                             caf::result<void>(quorate::subscription_ended)>;

job_worker::behavior_type schedule(job_worker::pointer self, const quorate::instance_context& context) {
  const auto pool = context.cluster().pool<renderer>("renderer", 5min);
  const auto results = context.cluster().actor<invoices>("invoices");
  context.cluster().consume_async<invoices, Render>("invoices", "render", job_worker{self},
                                                    {.concurrency = 8, .attempts_max = 2});
  return {[](const std::string& ping) { return ping; },
          [=](const Render& job, const quorate::event_info&) {
            auto done = self->make_response_promise<void>();
            self->request(pool, caf::infinite, job)
                .then([=](const Pdf& pdf) mutable { done.delegate(results, pdf); },
                      [=](const caf::error& why) mutable { done.deliver(why); });
            return done;
          },
          [=](const quorate::subscription_ended& ended) { self->quit(ended.reason); }};
}

auto render_function(const std::shared_ptr<int>& runs) {
  return [runs](renderer::handle::pointer self) -> renderer::handle::behavior_type {
    return {[=](const Render& job) -> caf::result<Pdf> {
      ++*runs;
      if (job.ms < 0)
        return reject_call("no such font");
      auto promise = self->make_response_promise<Pdf>();
      self->run_delayed(std::chrono::milliseconds{job.ms},
                        [=]() mutable { promise.deliver(Pdf{job.order}); });
      return promise;
    }};
  };
}

struct job_fixture {
  void submit(std::int64_t ms) {
    REQUIRE(cluster.call(book, Render{"o", ms}));
    REQUIRE(cluster.run_until([&] { return *runs > 0; }));
  }
  /// Returns how long the stop took.
  std::chrono::milliseconds restart_scheduler() {
    const auto node = cluster.node_of("scheduler");
    const auto began = cluster.now();
    cluster.stop(node);
    const auto took = cluster.now() - began;
    cluster.restart(node);
    cluster.run_for(2s);
    return took;
  }

  std::shared_ptr<int> runs = std::make_shared<int>();
  test_cluster cluster{
      {},
      replicate<invoices, Render, Pdf, HasPdf>("invoices"),
      make_pool<renderer>("renderer", render_function(runs), {.nodes = {"n1"}, .concurrency = 8}),
      make_singleton<scheduler>("scheduler", schedule, {.nodes = {"n2", "n3"}})};
  actor_handle<invoices> book = cluster.actor<invoices>("invoices");
};

}  // namespace

TEST_CASE("a singleton's worker finishes its job before a clean stop") {
  job_fixture f;
  f.submit(3'000);
  CHECK(f.restart_scheduler() < 4s);
  CHECK(value_of(f.cluster.call(f.book, HasPdf{"o"})));
  CHECK(f.restart_scheduler() < 500ms);
  f.cluster.run_for(15s);
  CHECK(*f.runs == 1);
}

TEST_CASE("a job that outlasts the drain moves at once, and loses no attempt") {
  job_fixture f;
  f.submit(25'000);
  for (auto restarts = 1; restarts <= 3; ++restarts) {
    CHECK(f.restart_scheduler() < 12s);
    CHECK(*f.runs == restarts + 1);
  }
  f.cluster.run_for(25s);
  CHECK(value_of(f.cluster.call(f.book, HasPdf{"o"})));
  CHECK(f.cluster.dead_letters().empty());
}

TEST_CASE("a job that its pool has not run uses no attempt") {
  job_fixture f;
  f.cluster.stop(1);
  REQUIRE(f.cluster.call(f.book, Render{"o", 0}));
  f.cluster.run_for(11min);
  f.cluster.restart(1);
  f.cluster.run_for(15s);
  CHECK(f.cluster.dead_letters().empty());
  CHECK(value_of(f.cluster.call(f.book, HasPdf{"o"})));
}

TEST_CASE("a job that is rejected becomes a dead letter with the handler's words") {
  job_fixture f;
  f.submit(-1);
  f.cluster.run_for(2s);
  const auto dead = f.cluster.dead_letters();
  REQUIRE(dead.size() == 1);
  CHECK(dead[0].reason == "no such font");
  CHECK(*f.runs == 2);
}

}  // namespace pools_test
