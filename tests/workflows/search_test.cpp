// SPDX-License-Identifier: BSD-3-Clause
// Finding a run through the C++ API: by its attributes, its times, or the token of its task.
#include "runtime/encoding/base64.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "tests/workflows/program.hpp"

#include <doctest/doctest.h>

#include <ranges>

namespace workflows_test {

namespace {

using quorate::run_status;
using attribute_map = std::map<std::string, std::string>;
using key_list = std::vector<std::string>;

key_list found_keys(office& o, const quorate::run_filter& filter) {
  const auto page = o.cluster.list_runs<script>("script", filter);
  REQUIRE(page);
  return page->runs | std::views::transform(&quorate::run_info::key) | std::ranges::to<key_list>();
}

}  // namespace

TEST_CASE("a customer's open runs are listed with the newest first, and counted") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.set_attribute("customer", begin.number == 0 ? "ada" : "bob");
    return flow.receive<Say>().text;
  }};
  for (const auto* key : {"c", "a", "x", "d", "b"}) {
    o.start(key, *key == 'x' ? 1 : 0);
    o.cluster.run_for(1s);
  }
  REQUIRE(o.cluster.call(o.runs, Say{"d", "done"}));
  const attribute_map ada{{"customer", "ada"}};
  CHECK(o.show("a").attributes == ada);
  CHECK(found_keys(o, {.statuses = {run_status::running},
                       .attributes = ada,
                       .order = quorate::run_order::started}) == key_list{"b", "a", "c"});
  CHECK(found_keys(o, {.started = {o.show("a").started, o.show("d").started}}) == key_list{"x", "a"});
  CHECK(found_keys(o, {.ended = {.from = std::chrono::system_clock::time_point{}}}) == key_list{"d"});

  const auto counts = o.cluster.count_runs<script>("script", {.attributes = ada});
  REQUIRE(counts);
  CHECK(counts->total == 4);
  CHECK(counts->by_status.at(run_status::running) == 3);
  CHECK(counts->by_status.at(run_status::failed) == 0);
  const auto unset = o.cluster.list_runs<script>("script", {.attributes = {{"customer", ""}}});
  CHECK(contains(quorate::error_message(unset.error()), "needs a value"));
}

TEST_CASE("attributes outlast a restart and a stop, and an empty value removes one") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    if (begin.number == 0) {
      flow.set_attribute("tenant", "acme");
      flow.set_attribute("stage", "new");
      flow.receive<Nudge>();
      flow.restart_with(Begin{begin.run, 1});
    }
    flow.set_attribute("stage", "");
    flow.set_attribute("region", flow.receive<Say>().text);
    throw std::logic_error{"a bug"};
  }};
  o.start("a");
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  CHECK(o.show("a").attributes == attribute_map{{"tenant", "acme"}});
  REQUIRE(o.cluster.call(o.runs, Say{"a", "west"}));
  o.cluster.run_for(1s);
  CHECK(found_keys(o, {.statuses = {run_status::stopped},
                       .attributes = {{"tenant", "acme"}, {"region", "west"}}}) == key_list{"a"});
  CHECK(found_keys(o, {.attributes = {{"stage", "new"}}}).empty());
}

TEST_CASE("a start is rejected if its run exceeds a limit of attributes") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.run == "name")
      flow.set_attribute("two words", "x");
    else if (begin.run == "value")
      flow.set_attribute("text", std::string(static_cast<std::size_t>(begin.number), 'x'));
    else
      for (int number = 0; number < begin.number; ++number)
        flow.set_attribute(std::to_string(number), "x");
    return "done";
  }};
  const auto refusal = [&](const Begin& begin) {
    return quorate::error_message(o.cluster.call(o.runs, begin).error());
  };
  CHECK(contains(refusal({"name"}), "two words"));
  CHECK(contains(refusal({"value", 257}), "256 bytes"));
  CHECK(contains(refusal({"many", 9}), "at most 8 attributes"));
  o.start("value", 256);
  o.start("many", 8);
  CHECK(o.show("many").attributes.size() == 8);
}

TEST_CASE("a task's token with any one character changed names no other task, and one of 0.6.0 stays") {
  quorate::effect_wire::Event task;
  task.mutable_from()->set_actor("script");
  task.mutable_from()->set_key("order 1");
  task.mutable_task()->set_result_type("int64");
  task.mutable_task()->mutable_ticket()->set_run(0x1234'5678'9abc'def0);
  task.mutable_task()->mutable_ticket()->set_step(3);
  const auto of_earlier_release = quorate::encoding::to_base64(task.SerializeAsString());
  CHECK(quorate::task_token(task) == of_earlier_release);
  CHECK(quorate::parse_task_token("script", of_earlier_release));

  task.mutable_task()->mutable_ticket()->set_first_digest(77);
  const auto bytes = task.SerializeAsString();
  const auto token = quorate::task_token(task);
  CHECK(quorate::parse_task_token("script", token).value().SerializeAsString() == bytes);
  for (std::size_t at = 0; at < token.size(); ++at)
    for (char letter = '+'; letter <= 'z'; ++letter) {
      auto changed = token;
      changed[at] = letter;
      if (const auto parsed = quorate::parse_task_token("script", changed))
        REQUIRE_MESSAGE(parsed->SerializeAsString() == bytes, changed);
    }
}

}  // namespace workflows_test
