// SPDX-License-Identifier: BSD-3-Clause
// A run drops no failure, started step, signal, input or late effect, unless its function says so.
#include "tests/workflows/lone_shard.hpp"

namespace workflows_test {

namespace {

using quorate::run_status;

constexpr quorate::task_options twice{.attempts_max = 2, .pause = 10ms};

/// Its tasks fail until `is_up` is set. It collects their IDs.
struct unreliable_worker {
  explicit unreliable_worker(office& o) {
    serve_squares(o,
                  [this](const Square& task, const quorate::event_info& info) -> caf::result<std::int64_t> {
                    ids.insert(info.id);
                    if (!is_up)
                      return caf::make_error(caf::sec::runtime_error);
                    return task.number * task.number;
                  });
  }

  bool is_up = false;
  std::set<std::string> ids;
};

/// A number below 0 makes the run wait for a Say, and then charge ada.
std::string charge_when_told(quorate::flow& flow) {
  auto text = flow.receive<Say>().text;
  flow.ask<accounts>("bank", Add{"ada", 1}).value();
  return text;
}

}  // namespace

TEST_CASE("a task that has used up its attempts stops its run, and a retry repeats it under its ID") {
  for (const std::string how : {"dropped", "kept", "value", "all", "started"}) {
    CAPTURE(how);
    office o{[&how](const Begin&, quorate::flow& flow) {
      std::optional<quorate::step_result<std::int64_t>> kept;
      if (how == "dropped")
        static_cast<void>(flow.perform<std::int64_t>(Square{2}, twice));
      else if (how == "kept")
        kept = flow.perform<std::int64_t>(Square{2}, twice);
      else if (how == "value")
        flow.perform<std::int64_t>(Square{2}, twice).value();
      else if (how == "all")
        static_cast<void>(flow.perform_all<std::int64_t>(std::vector{Square{2}}, twice));
      else
        flow.start_perform<std::int64_t>(Square{2}, twice);
      return "sold";
    }};
    unreliable_worker worker{o};
    o.start("a");
    o.cluster.run_for(10s);
    CHECK(o.show("a").status == run_status::stopped);
    CHECK_MESSAGE(o.show("a").reason.starts_with("Step 1, "), o.show("a").reason);
    worker.is_up = true;
    REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"a"}));
    CHECK(o.result("a") == "sold");
    CHECK(worker.ids.size() == 1);
  }
}

TEST_CASE("a dropped refusal stops the run before its next step, unless the function ignores it") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.number == 0)
      static_cast<void>(flow.ask<accounts>("bank", Add{"ada", -5}));
    else
      flow.ask<accounts>("bank", Add{"ada", -5}).ignore();
    flow.send<accounts>("bank", Add{"bob", 5});
    return "moved";
  }};
  o.start("careless");
  CHECK(contains(o.show("careless").reason, "not enough"));
  CHECK(o.add("bob", 0) == 0);
  o.start("deliberate", 1);
  CHECK(o.result("deliberate") == "moved");
  o.add("ada", 5);
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"careless"}));
  CHECK(o.result("careless") == "moved");
  CHECK(o.add("ada", 0) == 0);
}

TEST_CASE("a run ends or restarts only after the work that it has started and not cancelled") {
  for (const auto restarts : {false, true}) {
    CAPTURE(restarts);
    office o{[restarts](const Begin& begin, quorate::flow& flow) {
      if (begin.number != 0)
        return begin.number < 0 ? flow.receive<Say>().text : "ended";
      flow.start_perform<std::int64_t>(Square{2});
      flow.cancel(flow.start_perform<std::int64_t>(Square{3}));
      flow.start_sleep(1h);
      flow.start_call<script>("script", Begin{"bound", -1});
      flow.start_call<script>("script", Begin{"free", -1}, {.cancel_abandoned = false});
      if (restarts)
        flow.restart_with(Begin{begin.run, 1});
      return std::string{"ended"};
    }};
    o.start("a");
    std::vector<std::int64_t> done;
    serve_squares(
        o, [&](const Square& task, const quorate::event_info&) { return done.emplace_back(task.number); });
    o.cluster.run_for(5s);
    CHECK(done == std::vector<std::int64_t>{2});
    CHECK(o.show("a").status == run_status::running);
    REQUIRE(o.cluster.call(o.runs, Say{"bound", "done"}));
    CHECK(o.result("a") == "ended");
    CHECK(o.show("free").status == run_status::running);
  }
}

TEST_CASE("signals that a run leaves unread become dead letters, unless it discards their type") {
  office o{[](const Begin&, quorate::flow& flow) {
    flow.discard_signals<Nudge>();
    flow.sleep(1min);
    return "over";
  }};
  o.start("a");
  REQUIRE(o.cluster.call(o.runs, Say{"a", "paid"}));
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  o.cluster.skip(2min);
  CHECK(o.result("a") == "over");
  const auto dead = o.cluster.dead_letters();
  REQUIRE(dead.size() == 1);
  CHECK(dead[0].key == "a");
  CHECK(quorate::decode_value<Say>(dead[0].message).value().text == "paid");
}

TEST_CASE("a start or a call with another input is refused, unless it joins") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.run == "payment" && begin.number == 30)
      flow.restart_with(Begin{begin.run, 31});
    if (begin.run == "payment")
      return std::to_string(begin.number);
    const auto paid = flow.call<script>("script", Begin{"payment", begin.number},
                                        quorate::call_options{.join_existing = begin.run == "joining"});
    return paid ? *paid : paid.reason();
  }};
  o.start("first", 30);
  CHECK(o.result("first") == "31");
  CHECK(o.cluster.call(o.runs, Begin{"payment", 30}) == false);
  CHECK(o.cluster.call(o.runs, Begin{"payment", 700}) == quorate::request_error::rejected);
  CHECK(o.cluster.call(o.runs, Begin{"payment", 700}, {.join_existing = true}) == false);
  o.start("second", 700);
  CHECK(contains(o.result("second"), "another input"));
  o.start("joining", 700);
  CHECK(o.result("joining") == "31");
}

TEST_CASE("a cancelled order has either its payment's result, or no payment") {
  std::set<std::string> ends;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    office o{[](const Begin& begin, quorate::flow& flow) {
               return begin.number < 0 ? charge_when_told(flow)
                                       : *flow.call<script>("script", Begin{"payment", -1});
             },
             seed};
    o.start("order");
    o.cluster.run_until_idle();
    o.cluster.set_network_faults({.loss_percent = 3, .duplicate_percent = 3, .delay_max = 5ms});
    const auto cancel = o.cluster.request(o.runs, quorate::cancel_run{"order", "no need"});
    o.cluster.run_for(seed % 2 == 0 ? 0s : 2s);
    static_cast<void>(o.cluster.call(o.runs, Say{"payment", "charged"}));
    REQUIRE(cancel.get());
    const auto end = *ends.insert(o.result("order")).first;
    o.cluster.run_until_idle();
    CHECK(o.add("ada", 0) == (end == "charged" ? 1 : 0));
  }
  CHECK(ends == std::set<std::string>{"charged", "run_cancelled: no need"});
}

TEST_CASE("a question that has timed out is not executed, or becomes a dead letter") {
  std::set<std::string> ends;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    office o{[](const Begin& begin, quorate::flow& flow) {
               const auto added = flow.ask<accounts>("bank", Add{begin.run, 1}, begin.number * 1ms);
               return added.timed_out() ? "timed out" : "answered";
             },
             seed};
    o.add("nobody", 0);
    o.cluster.set_network_faults({.delay_max = 10ms});
    for (std::int64_t timeout_ms = 1; timeout_ms < 300; timeout_ms += 1 + timeout_ms / 4) {
      const auto key = std::to_string(timeout_ms);
      o.start(key, timeout_ms);
      const auto end = o.result(key);
      o.cluster.run_for(1s);
      const auto is_reported =
          std::ranges::contains(o.cluster.dead_letters(), key, &quorate::dead_letter::key);
      CHECK(o.add(key, 0) == (end == "answered" || is_reported ? 1 : 0));
      ends.insert(is_reported ? "reported" : end);
    }
  }
  CHECK(ends.size() == 3);
}

TEST_CASE("a run that began at feature level 9 keeps its rules") {
  const script::function body = [](const Begin&, quorate::flow& flow) {
    flow.receive<Nudge>();
    flow.start_perform<std::int64_t>(Square{2});
    return std::string{};
  };
  const quorate::probe_view empty;
  lone_shard earlier{empty, body, 9};
  REQUIRE(earlier.send(Begin{"a"}) == errc::ok);
  lone_shard later{earlier.rows, body, 10};
  CHECK(later.send(Begin{"a", 1}) == errc::ok);
  CHECK(later.send(Say{"a", "unread"}) == errc::ok);
  CHECK(later.send(Nudge{"a"}) == errc::ok);
  CHECK(later.run().status() == quorate::workflow_wire::COMPLETED);
  CHECK(quorate::read_effects_head(later.rows).dead_next() ==
        quorate::read_effects_head(earlier.rows).dead_next());
}

TEST_CASE("a run that takes another branch after a restore gives another task another ID") {
  const script::function body = [](const Begin&, quorate::flow& flow) {
    return std::to_string(*flow.perform<std::int64_t>(Square{std::stoll(flow.receive<Say>().text)}));
  };
  const quorate::probe_view empty;
  lone_shard backup{empty, body};
  REQUIRE(backup.send(Begin{"a"}) == errc::ok);
  const auto id_after = [&](const std::string& text) {
    lone_shard restored{backup.rows, body};
    REQUIRE(restored.send(Say{"a", text}) == errc::ok);
    return quorate::task_id(restored.last_task().ticket());
  };
  CHECK(id_after("30") == id_after("30"));
  CHECK(id_after("30") != id_after("700"));
}

TEST_CASE("the same run draws other random numbers under another secret, and its task's ID is no seed") {
  const script::function body = [](const Begin&, quorate::flow& flow) {
    flow.set_status(std::to_string(flow.random().next()));
    return std::to_string(*flow.perform<std::int64_t>(Square{}));
  };
  const auto drawn_with = [&](char filler) {
    const quorate::probe_view empty;
    lone_shard shard{empty, body};
    quorate::effect_wire::Request request;
    request.set_secret(std::string(32, filler));
    REQUIRE(shard.execute({false, {}, quorate::encode_effects_request(request)},
                          quorate::command_kind::node) == errc::ok);
    REQUIRE(shard.send(Begin{"a"}) == errc::ok);
    CHECK(shard.run().note() != std::to_string(quorate::prng{shard.last_task().ticket().run()}.next()));
    return shard.run().note();
  };
  CHECK(drawn_with('a') == drawn_with('a'));
  CHECK(drawn_with('a') != drawn_with('b'));
}

}  // namespace workflows_test
