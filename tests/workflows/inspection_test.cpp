// SPDX-License-Identifier: BSD-3-Clause
// The log of handlers, traces across actors, the messages of a run's steps, and lists of entities.
#include "actors/handler_guard.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/workflows/lone_shard.hpp"

namespace workflows_test {

namespace {

constexpr std::string_view some_trace = "4bf92f3577b34da6a3ce929d0e0e4736";

std::string some_traceparent(std::string_view trace = some_trace, std::string_view flags = "01") {
  return "00-" + std::string{trace} + "-00f067aa0ba902b7-" + std::string{flags};
}

/// Collects what a shard's handlers tell.
struct listener {
  explicit listener(lone_shard& of) : shard(of) {
    shard.host().meters().outlet->connect([this](const quorate::handler_notes& notes) {
      lines.insert(lines.end(), notes.lines.begin(), notes.lines.end());
      spans.insert(spans.end(), notes.spans.begin(), notes.spans.end());
    });
  }

  /// Executes it as the batch's proposer does.
  void report(const std::function<void()>& batch) {
    quorate::batch_notes notes{true};
    batch();
    notes.write();
  }

  template <class Message>
  void send(const Message& message, std::string_view trace = {}) {
    auto request = quorate::encode_request<quorate::workflow<script>>("script", message);
    if (!trace.empty())
      request.body = quorate::with_trace(
          request.body, quorate::trace_link::of({std::string{trace}, "00f067aa0ba902b7", true}));
    report([&] { REQUIRE(shard.execute(request) == errc::ok); });
  }

  lone_shard& shard;
  std::vector<std::string> lines;
  std::vector<quorate::handler_span> spans;
};

std::string three_signals(const Begin& begin, quorate::flow& flow) {
  flow.log("begins with ", begin.number);
  for (int count = 0; count < 3; ++count) {
    const auto text = flow.receive<Say>().text;
    flow.log(text);
    if (text == "throw")
      throw std::logic_error{"a secret bug"};
    if (text == "restart")
      flow.restart_with(begin);
    flow.publish(Square{count});
  }
  return {};
}

}  // namespace

TEST_CASE("a run logs each line once, as text, and only for the batch's proposer") {
  const quorate::probe_view empty;
  lone_shard shard{empty, three_signals};
  listener heard{shard};
  heard.send(Begin{"a\"\n", 7});
  heard.send(Say{"a\"\n", "one\n\x1b[31m"}, some_trace);
  REQUIRE(shard.send(Say{"a\"\n", "at another replica"}) == errc::ok);
  heard.send(Say{"a\"\n", "throw"});
  heard.report([&] { shard.tick(); });
  REQUIRE(heard.lines.size() == 3);
  CHECK(heard.lines[0].starts_with(R"(script "a\")"));
  CHECK(heard.lines[0].ends_with(": begins with 7"));
  CHECK(contains(heard.lines[1], " trace=" + std::string{some_trace} + ": one"));
  CHECK(heard.lines[2].ends_with(": throw"));
  for (const auto& line : heard.lines)
    CHECK(line.find_first_of("\n\x1b") == std::string::npos);
}

TEST_CASE("a long line is cut between characters") {
  const quorate::probe_view empty;
  lone_shard shard{empty, three_signals};
  listener heard{shard};
  heard.send(Begin{"a", 7});
  std::string text;
  for (int i = 0; i < 400; ++i)
    text += "€";
  heard.send(Say{"a", text});
  CHECK(heard.lines.back().ends_with(": " + text.substr(0, 1'023)));
}

TEST_CASE("a node's handlers may log a burst, and then 100 lines a second") {
  quorate::time_point now = 1h;
  std::vector<std::string> lines;
  quorate::log_line_budget budget;
  const auto flood = [&] {
    for (int i = 0; i < 5'000; ++i)
      if (const auto line = budget.admit("line", now))
        lines.push_back(*line);
  };
  flood();
  CHECK(lines.size() == 1'000);
  now += 1s;
  flood();
  REQUIRE(lines.size() == 1'100);
  CHECK(lines[1'000] == "line (after 4000 omitted lines of handlers)");
}

TEST_CASE("a run's turns stay in its first trace until it restarts, and reporting them changes no state") {
  const quorate::probe_view empty;
  lone_shard shard{empty, three_signals};
  listener heard{shard};
  const std::string other(32, 'a');
  heard.send(Begin{"a"}, some_trace);
  heard.send(Say{"a", "untraced"});
  const auto with_reports = shard.report_with_steps().SerializeAsString();
  heard.send(Say{"a", "restart"}, other);
  heard.report([&] { shard.tick(); });
  heard.send(Say{"a", "untraced"});
  std::vector<std::string> traces;
  traces.reserve(heard.spans.size());
  for (const auto& span : heard.spans)
    traces.push_back(quorate::trace_link::trace_id(span.own).substr(0, 2));
  CHECK(traces == std::vector<std::string>{"4b", "4b", "aa", "4b"});
  CHECK(heard.spans.at(1).cause == heard.spans.at(0).own);
  CHECK(heard.spans.at(1).message == "workflows_test::Say");

  lone_shard silent{empty, three_signals};
  auto start = quorate::encode_request<quorate::workflow<script>>("script", Begin{"a"});
  start.body = quorate::with_trace(start.body, heard.spans.at(0).cause);
  REQUIRE(silent.execute(start) == errc::ok);
  REQUIRE(silent.send(Say{"a", "untraced"}) == errc::ok);
  CHECK(silent.report_with_steps().SerializeAsString() == with_reports);
}

TEST_CASE("a trace ends at its limit of depth") {
  auto link = quorate::trace_link::of({std::string{some_trace}, "00f067aa0ba902b7", true});
  int handlers = 0;
  for (; quorate::trace_link::continues(link); ++handlers)
    link = quorate::trace_link::below(link, 1);
  CHECK(handlers == 1'000);
  CHECK(quorate::trace_link::below("short", 1).empty());
}

TEST_CASE("a trace reaches a worker through questions, timers and calls, and a retry may have another") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.ask<accounts>("bank", Add{"ada", 1}).value();
    flow.sleep(1s);
    if (begin.number == 0)
      return *flow.call<script>("script", Begin{begin.run + "'s child", 1});
    return std::to_string(*flow.perform<std::int64_t>(Square{}));
  }};
  std::map<std::string, std::string> parents;
  serve_squares(o, [&](const Square&, const quorate::event_info& info) {
    parents[info.key.value_or("")] = info.traceparent.substr(0, 35) + info.tracestate;
    return std::int64_t{0};
  });
  REQUIRE(o.cluster.call(o.runs, Begin{"a"}, {.idempotency_key = "k", .traceparent = some_traceparent()}) ==
          true);
  CHECK(o.cluster.call(o.runs, Begin{"a"},
                       {.idempotency_key = "k", .traceparent = some_traceparent(std::string(32, 'a'))}) ==
        true);
  CHECK(o.cluster.call(o.runs, Begin{"a"}, {.idempotency_key = "k"}) == true);
  REQUIRE(o.cluster.call(o.runs, Begin{"b"},
                         {.traceparent = some_traceparent(some_trace, "00"), .tracestate = "v=1"}));
  REQUIRE(o.cluster.call(o.runs, Begin{"c"}, {.traceparent = "nonsense"}));
  o.cluster.run_for(10s);
  CHECK(parents == std::map<std::string, std::string>{{"a's child", "00-" + std::string{some_trace}},
                                                      {"b's child", "00-" + std::string{some_trace} + "v=1"},
                                                      {"c's child", ""}});
}

TEST_CASE("the details of a run have its messages and its exception, and need an administrator") {
  const quorate::probe_view empty;
  lone_shard shard{empty, three_signals};
  REQUIRE(shard.send(Begin{"a"}) == errc::ok);
  for (const auto* text : {"one", "two", "throw"})
    REQUIRE(shard.send(Say{"a", text}) == errc::ok);
  shard.tick();
  quorate::workflow_wire::Show wanted;
  wanted.set_with_details(true);
  const auto query =
      std::string{quorate::workflow_request("script", built_in::show, "a", wanted).body.view().substr(1)};
  const auto details = [&] {
    return quorate::effect_rows::parse<quorate::workflow_wire::Report>(
        shard.host().query(query, shard.rows).body);
  };
  CHECK(contains(details().problem(), "a secret bug"));
  CHECK(!contains(shard.report_with_steps().SerializeAsString(), "a secret bug"));
  CHECK(shard.host().needs_to_ask(query).at(0).what == quorate::access_verb::admin);
  REQUIRE(shard.execute(quorate::workflow_request("script", built_in::terminate, "a",
                                                  quorate::workflow_wire::Control{})) == errc::ok);
  const auto ended = details();
  REQUIRE(ended.messages_size() == 2);
  CHECK(ended.messages(1).step() == 3);
  CHECK(ended.messages(1).body() == quorate::encode_value(Square{1}));
  CHECK(!ended.messages(1).differs());
}

TEST_CASE("the details of a run that has not stopped need no code after its last step") {
  int continued = 0;
  const quorate::probe_view empty;
  lone_shard shard{empty, [&](const Begin&, quorate::flow& flow) {
                     static_cast<void>(flow.start_perform<std::int64_t>(Square{2}));
                     return std::to_string(++continued);
                   }};
  REQUIRE(shard.send(Begin{"a"}) == errc::ok);
  quorate::workflow_wire::Show wanted;
  wanted.set_with_details(true);
  const auto show = quorate::workflow_request("script", built_in::show, "a", wanted);
  const auto response = shard.host().query(show.body.view().substr(1), shard.rows);
  CHECK(quorate::effect_rows::parse<quorate::workflow_wire::Report>(response.body).messages_size() == 1);
  CHECK(continued == 1);
}

TEST_CASE("neither the details nor a check of a suspended run reach the code that has crashed") {
  struct suspending_guard final : quorate::handler_guard {
    suspending_guard() : handler_guard(nullptr, {}, {}, quorate::crash_notes::slot_use::batch) {}
    std::optional<std::string> enter(const quorate::guarded_call&, const lone_command&) override {
      return std::nullopt;
    }
    [[nodiscard]] const std::string* replay_refusal() const override { return &reason; }
    std::string reason = "It has crashed.";
  };
  int crashes = 0;
  const quorate::probe_view empty;
  lone_shard shard{empty, [&](const Begin&, quorate::flow& flow) {
                     static_cast<void>(flow.receive<Say>());
                     return std::to_string(++crashes);
                   }};
  REQUIRE(shard.send(Begin{"a"}) == errc::ok);
  {
    suspending_guard guard;
    REQUIRE(shard.send(Say{"a", "go"}) == errc::ok);
  }
  REQUIRE(shard.report_with_steps().run().status() == quorate::workflow_wire::STOPPED);
  const auto ask = [&](const quorate::actor_request& request) {
    return shard.host().query(request.body.view().substr(1), shard.rows).code;
  };
  quorate::workflow_wire::Show details;
  details.set_with_details(true);
  CHECK(ask(quorate::workflow_request("script", built_in::show, "a", details)) == errc::ok);
  CHECK(crashes == 0);
  quorate::workflow_wire::List check;
  check.set_check(true);
  CHECK(ask(quorate::workflow_request("script", built_in::list, std::nullopt, check)) == errc::ok);
  CHECK(crashes == 0);
}

TEST_CASE("below level 9, a shard takes a traced command for malformed whatever its routing key is") {
  const auto code_at = [](std::uint32_t level) {
    const auto actors =
        std::make_shared<const std::vector<quorate::replicated_actor>>(release(three_signals));
    const auto shard = quorate::make_scoped_machine(std::make_unique<quorate::actor_host>(actors), 0, 1);
    const auto request = quorate::make_actor_request(
        {"script", quorate::message_name<Begin>(), "a", quorate::encode_value(Begin{"a"})}, false);
    const auto traced = quorate::with_trace(request.body, std::string(quorate::trace_link::basic_bytes, 'x'));
    const auto body = quorate::with_scope({"other"}, traced.view().substr(1));
    quorate::command_view command{};
    command.kind = quorate::command_kind::machine;
    command.body = body.view();
    const quorate::probe_view empty;
    quorate::batch_state rows{&empty, level};
    std::vector<quorate::machine_answer> answers;
    shard->apply(quorate::log_index{1}, {&command, 1}, rows, answers);
    return answers.at(0).code;
  };
  CHECK(code_at(8) == errc::invalid_command);
  CHECK(code_at(9) == errc::cross_shard);
}

TEST_CASE("the keys of entities come in pages by prefix, across shards") {
  office o{three_signals};
  std::vector<std::string> expected;
  for (int number = 10; number < 60; ++number) {
    o.add("x" + std::to_string(number), 1);
    o.add(expected.emplace_back("k" + std::to_string(number)), 1);
  }
  std::vector<std::string> keys;
  quorate::entity_filter filter{.prefix = "k", .limit = 7};
  for (;;) {
    const auto page = o.cluster.list_entities<accounts>("bank", filter);
    REQUIRE(page);
    REQUIRE(page->keys.size() <= 7);
    keys.insert(keys.end(), page->keys.begin(), page->keys.end());
    if (!page->next)
      break;
    filter.from = *page->next;
  }
  CHECK(keys == expected);
  CHECK(!o.cluster.list_entities<accounts>("nobody"));
}

}  // namespace workflows_test
