// SPDX-License-Identifier: BSD-3-Clause
// Signals with a response, signals that start their run, and typed statuses.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

/// Responds to an even guess at once, to an odd one after the next Nudge, and rejects a negative one. A Say ends it.
std::string add_guesses(const Begin& begin, quorate::flow& flow) {
  auto sum = begin.number;
  std::vector<guess> held;
  for (;;) {
    flow.set_status_value(Square{sum});
    auto signal = flow.receive<guess, Nudge, Say>();
    if (const auto* say = std::get_if<Say>(&signal)) {
      if (say->text == "restart")
        flow.restart_with(Begin{begin.run, sum});
      return say->text;
    }
    const auto* request = std::get_if<guess>(&signal);
    if (request == nullptr) {
      for (; !held.empty(); held.pop_back())
        flow.respond(held.back(), sum += held.back()->number);
    } else if ((*request)->number < 0) {
      flow.reject(*request, "negative");
    } else if ((*request)->number % 2 == 0) {
      flow.respond(*request, sum += (*request)->number);
      flow.respond(*request, -1);
    } else {
      held.push_back(*request);
    }
  }
}

std::string text_of(const caf::expected<std::int64_t>& response) {
  return response ? std::to_string(*response)
                  : quorate::error_cause(response.error()) + ": " + quorate::error_message(response.error());
}

/// Returns where the response will be.
std::shared_ptr<std::string> send_guess(office& o, std::int64_t number,
                                        quorate::request_options options = {}) {
  auto text = std::make_shared<std::string>();
  o.cluster.system().spawn([&, text](caf::event_based_actor* self) {
    self->request(quorate::with_options(o.runs), caf::infinite, Guess{"a", number}, options)
        .then([text](std::int64_t sum) { *text = text_of(sum); },
              [text](const caf::error& error) { *text = text_of(error); });
  });
  o.cluster.run_for(1s);
  return text;
}

struct asker {
  static std::string key(const Guess& wanted) { return wanted.run; }
  static std::string key(const Get& get) { return get.name; }
  void on(const Guess& wanted, quorate::state& state) const {
    state.ask<quorate::workflow<script>>(*this, "script", wanted);
  }
  void on(const quorate::reply<Guess, std::int64_t>& got, quorate::state& state) const {
    note(state, std::to_string(got.question.number) + " gives " + std::to_string(got.response));
  }
  void on(const quorate::undelivered<Guess>& back, quorate::state& state) const { note(state, back.reason); }
  [[nodiscard]] std::string on(const Get&, const quorate::state& state) const {
    return state.value<std::string>("notes").get_or();
  }
  static void note(quorate::state& state, const std::string& text) {
    state.value<std::string>("notes").put(state.value<std::string>("notes").get_or() + text + ";");
  }
};

}  // namespace

TEST_CASE("a run responds to a signal at once or steps later, or rejects it") {
  office o{add_guesses};
  o.start("a");
  CHECK(text_of(o.cluster.call(o.runs, Guess{"a", 2})) == "2");
  CHECK(text_of(o.cluster.call(o.runs, Guess{"a", -1})) == "precondition_failed: negative");
  const auto first = send_guess(o, 1);
  const auto second = send_guess(o, 3);
  CHECK(text_of(o.cluster.call(o.runs, Guess{"a", 10})) == "12");
  CHECK(first->empty());
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  o.cluster.run_for(1s);
  CHECK(*second == "15");
  CHECK(*first == "16");
  CHECK(o.show("a").status_value<Square>().value_or(Square{}).number == 16);
  CHECK(!o.show("a").status_value<Begin>());
}

TEST_CASE("a retry of a signal gets the same response, also after a timeout and the run's end") {
  office o{add_guesses};
  o.start("a");
  CHECK(send_guess(o, 1, {.idempotency_key = "k", .response_timeout = 100ms})->starts_with("wait_timeout"));
  const auto retried = send_guess(o, 1, {"k"});
  CHECK(send_guess(o, 3, {"k"})->starts_with("idempotency_mismatch"));
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  REQUIRE(o.cluster.call(o.runs, Say{"a", "done"}));
  CHECK(*send_guess(o, 1, {"k"}) == "1");
  CHECK(*retried == "1");
  CHECK(contains(*send_guess(o, 2, {"other"}), "has ended"));
}

TEST_CASE("a retry of a signal does not reach the successor of an erased run") {
  office o{add_guesses};
  o.start("a");
  CHECK(*send_guess(o, 2, {"k"}) == "2");
  REQUIRE(o.cluster.call(o.runs, Say{"a", "done"}));
  SUBCASE("erased as a run") {
    REQUIRE(o.cluster.call(o.runs, quorate::erase_run{"a"}));
  }
  SUBCASE("erased by a prefix") {
    REQUIRE(o.cluster.erase_prefix<script>("script", "a") == 1U);
  }
  CHECK(contains(*send_guess(o, 2, {"k"}), "erased"));
  o.start("a");
  // The sweep ends meanwhile.
  o.cluster.run_for(20s);
  CHECK(contains(*send_guess(o, 2, {"k"}), "erased"));
  CHECK(*send_guess(o, 4, {"other"}) == "4");
  o.cluster.skip(25h);
  CHECK(*send_guess(o, 2, {"k"}) == "6");
}

TEST_CASE("a signal without a response is rejected when its run ends or restarts") {
  office o{add_guesses};
  o.start("a");
  const auto held = send_guess(o, 1);
  std::string expected;
  SUBCASE("at its end") {
    REQUIRE(o.cluster.call(o.runs, Say{"a", "done"}));
    expected = "The run has ended without responding.";
  }
  SUBCASE("at a termination") {
    REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"a", "stuck"}));
    expected = "The run has ended without responding: stuck";
  }
  SUBCASE("at a restart") {
    REQUIRE(o.cluster.call(o.runs, Say{"a", "restart"}));
    expected = "The run has restarted without responding.";
  }
  o.cluster.run_for(1s);
  CHECK(*held == "precondition_failed: " + expected);
}

TEST_CASE("a signal that still waits gets its response after a restart") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.number == 0) {
      flow.receive<Nudge>();
      flow.restart_with(Begin{begin.run, 7});
    }
    flow.respond(flow.receive<guess>(), begin.number);
    return std::string{};
  }};
  o.start("a");
  const auto early = send_guess(o, 1);
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  o.cluster.run_for(1s);
  CHECK(*early == "7");
}

TEST_CASE("a signal starts its run in the same command, or does neither") {
  office o{add_guesses};
  const auto with_start = [&](const auto& signal, const auto& input) {
    return o.cluster.call(o.runs, signal, {.start = quorate::start_with(input)});
  };
  CHECK(text_of(with_start(Guess{"a", 2}, Begin{"a", 100})) == "102");
  CHECK(text_of(with_start(Guess{"a", 2}, Begin{"a", 500})) == "104");
  REQUIRE(with_start(Say{"b", "done"}, Begin{"b"}));
  CHECK(o.result("b") == "done");

  CHECK(contains(text_of(with_start(Guess{"c"}, Begin{"d"})), "another key"));
  CHECK(contains(text_of(with_start(Guess{"c"}, Nudge{"c"})), "cannot start"));
  CHECK(!with_start(Say{"c", std::string(70'000, 'x')}, Begin{"c"}));
  CHECK(o.result("c").starts_with("not_found"));
  CHECK(!o.cluster.call(o.money, Add{"ada", 1}, {.start = quorate::start_with(Begin{"ada"})}));
}

TEST_CASE("an actor and another run can ask for the response to a signal") {
  auto actors = release([](const Begin& begin, quorate::flow& flow) {
    if (begin.run == "a")
      return add_guesses(begin, flow);
    const auto result = flow.ask<quorate::workflow<script>>("script", Guess{"a", begin.number});
    return result ? std::to_string(*result) : result.reason();
  });
  actors.push_back(quorate::replicate<asker, Guess, Get>("asker"));
  quorate::test_cluster cluster{{.shards = 2}, actors};
  const auto runs = cluster.workflow<script>("script");
  const auto asking = cluster.actor<asker>("asker");
  for (const auto& input : {Begin{"a"}, Begin{"later", 1}, Begin{"rejected", -1}})
    REQUIRE(cluster.call(runs, input));
  cluster.run_until_idle();
  for (const auto number : {3, -3})
    REQUIRE(cluster.call(asking, Guess{"a", number}));
  cluster.run_until_idle();
  REQUIRE(cluster.call(runs, Nudge{"a"}));
  CHECK(cluster.call(runs, quorate::await_run{"later"}) == "4");
  CHECK(cluster.call(runs, quorate::await_run{"rejected"}) == "negative");
  cluster.run_until_idle();
  CHECK(cluster.call(asking, Get{"a"}) == "negative;3 gives 3;");
}

TEST_CASE("a status value or a response beyond its limit, or of another type, stops the run") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.receive<Nudge>();
    if (begin.number == 0)
      flow.set_status_value(std::string(20'000, 'x'));
    flow.respond(flow.receive<quorate::awaited_signal<Guess, std::string>>(), "text");
    return std::string{};
  }};
  o.start("b");
  o.start("a", 1);
  for (const auto* key : {"a", "b"})
    REQUIRE(o.cluster.call(o.runs, Nudge{key}));
  CHECK(send_guess(o, 1)->empty());
  CHECK(contains(o.show("a").reason, "does not list this awaited_signal"));
  CHECK(contains(o.show("b").reason, "exceeds 16 KiB"));
}

}  // namespace workflows_test
