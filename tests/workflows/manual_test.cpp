// SPDX-License-Identifier: BSD-3-Clause
// The examples in the guides to workflows, their tasks and schedules.
#include "quorate/schedule.hpp"
#include "tests/workflows/program.hpp"

namespace workflows_test {

struct OpenCart {
  std::string cart;
  QUORATE_FIELDS(OpenCart, cart)
};
struct AddItem {
  std::string cart, name;
  QUORATE_FIELDS(AddItem, cart, name)
};
struct Total {
  std::int64_t items = 0;
  QUORATE_FIELDS(Total, items)
};

}  // namespace workflows_test

QUORATE_MESSAGE_BLOCK(5, workflows_test::OpenCart, workflows_test::AddItem, workflows_test::Total)

namespace workflows_test {

namespace {

struct cart {
  using add_item = quorate::awaited_signal<AddItem, Total>;
  using signals = quorate::messages<add_item>;
  static std::string key(const OpenCart& open) { return open.cart; }
  static std::string key(const AddItem& add) { return add.cart; }

  void run(const OpenCart&, quorate::flow& flow) const {
    Total total;
    while (const auto request = flow.receive<add_item>(24h)) {
      const AddItem& item = **request;
      if (flow.ask<accounts>("bank", Add{item.name, -1}))
        flow.respond(*request, Total{++total.items});
      else
        flow.reject(*request, "sold out");
      flow.set_status_value(total);
    }
  }
};

caf::result<std::int64_t> count_up(quorate::cluster_access& cluster, const Square& task,
                                   const quorate::event_info& info) {
  const auto runs = cluster.workflow<script>("script");
  for (auto done = info.progress.empty() ? 0 : std::stoll(info.progress); done < task.number; ++done) {
    const auto status = cluster.call(runs, quorate::task_heartbeat{info.token, std::to_string(done)});
    if (status && status->cancelled)
      return quorate::reject_task("stopped");
    // ...
  }
  return task.number;
}

std::string race(const Begin& begin, quorate::flow& flow) {
  const auto work = flow.start_perform<std::int64_t>(Square{begin.number}, {.heartbeat_timeout = 1min});
  const auto deadline = flow.start_sleep(1h);
  if (flow.wait_first({work, deadline, flow.signal<Nudge>()}) != 0)
    flow.cancel(work);
  const auto result = flow.wait(work);
  return result ? "done" : result.cancelled() ? "given up" : result.reason();
}

}  // namespace

TEST_CASE("the manual's cart responds with its total") {
  quorate::test_cluster cluster{{}, quorate::make_workflow<cart>("cart"), bank()};
  REQUIRE(cluster.call(cluster.actor<accounts>("bank"), Add{"lamp", 1}));
  const auto carts = cluster.workflow<cart>("cart");
  const auto total =
      cluster.call(carts, AddItem{"c1", "lamp"},
                   {.idempotency_key = "click-7", .start = quorate::start_with(OpenCart{"c1"})});
  CHECK(total->items == 1);
  CHECK(quorate::error_message(cluster.call(carts, AddItem{"c1", "lamp"}).error()) == "sold out");
}

TEST_CASE("the manual's worker gives up a cancelled task") {
  office o{race};
  quorate::event_info attempt;
  serve_squares(o, [&](const Square&, const quorate::event_info& info) -> caf::result<std::int64_t> {
    attempt = info;
    return quorate::defer_task();
  });
  o.start("a");
  o.cluster.run_for(2s);
  CHECK(holds_alternative<caf::message>(count_up(o.cluster, Square{3}, attempt).get_data()));
  CHECK(o.show("a").steps.at(0).progress == std::vector<std::string>{"2"});
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  CHECK(holds_alternative<caf::error>(count_up(o.cluster, Square{3}, attempt).get_data()));
  REQUIRE(o.cluster.call(o.runs, quorate::fail_task{attempt.token, "stopped", true}));
  CHECK(o.result("a") == "given up");
}

TEST_CASE("the manual's schedule starts a run at six") {
  auto actors = release([](const Begin&, quorate::flow&) { return std::string{}; });
  const auto make_input = [](const quorate::scheduled_run& due) { return Begin{due.key}; };
  actors.push_back(quorate::make_schedule<script>("plans", "script", make_input));
  quorate::test_cluster cluster{{}, actors};
  const auto plans = cluster.workflow<quorate::workflow_schedule>("plans");
  REQUIRE(cluster.call(plans, quorate::schedule_rule{.name = "daily",
                                                     .cron = "0 6 * * *",
                                                     .overlap = "queue",
                                                     .missed = "all",
                                                     .time_zone = "Europe/Berlin"}));
  cluster.run_for(5s);
  cluster.skip(24h);
  cluster.run_for(10s);
  const auto runs = cluster.list_runs<script>("script").value().runs;
  REQUIRE(runs.size() == 1);
  CHECK(runs[0].key.ends_with("T05:00:00Z"));
}

}  // namespace workflows_test
