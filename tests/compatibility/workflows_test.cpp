// SPDX-License-Identifier: BSD-3-Clause
// Runs of a workflow whose input decides its steps, with random signals, workers' reports and operators' commands.
#include "quorate/workflow.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "tests/compatibility/actors_group.hpp"
#include "tests/compatibility/draws.hpp"

namespace quorate::testing {

namespace {

struct Poke {
  static constexpr std::string_view message_name = "Poke";
  std::string name;

  friend bool inspect(auto& f, Poke& x) { return f.object(x).fields(f.field("name", x.name)); }
};

struct Inquire {
  static constexpr std::string_view message_name = "Inquire";
  std::string name;

  friend bool inspect(auto& f, Inquire& x) { return f.object(x).fields(f.field("name", x.name)); }
};

constexpr std::array run_keys{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};

struct scripted_flow {
  using Named = actors_program::Named;
  using inquiry = awaited_signal<Inquire, std::int64_t>;
  using signals = messages<Poke, inquiry>;
  static constexpr std::string_view keyspace{""};

  static std::string key(const Named& input) { return input.name; }
  static std::string key(const Poke& signal) { return signal.name; }
  static std::string key(const Inquire& signal) { return signal.name; }

  std::int64_t run(const Named& input, flow& steps) const;

private:
  static bool take_step(prng& random, std::uint32_t depth, flow& steps);
  static bool race(prng& random, flow& steps);
};

std::int64_t scripted_flow::run(const Named& input, flow& steps) const {
  prng random{input.script.seed};
  steps.set_retention(std::chrono::seconds{3});
  std::int64_t successes = 0;
  for (auto left = pick(random, 1, 6); left > 0; --left)
    successes += take_step(random, input.script.depth, steps) ? 1 : 0;
  if (random.chance(10))
    throw rejection{"given up"};
  if (random.chance(10))
    steps.restart_with(Named{input.name, {random.next(), 0}});
  return successes;
}

bool scripted_flow::take_step(prng& random, std::uint32_t depth, flow& steps) {
  const std::chrono::milliseconds time{random.between(500, 8'000)};
  const Named message{pick(random, run_keys), {random.next(), 0}};
  const auto draw = random.below(100);
  if (draw < 20)
    return static_cast<bool>(steps.ask<actors_program::rover>("rover", message, time));
  if (draw < 45)
    return static_cast<bool>(steps.perform<std::int64_t>(message, {.timeout = time}));
  if (draw < 55)
    return steps.receive<Poke>(time).has_value();
  if (draw < 65 && depth > 0)
    return static_cast<bool>(steps.call<scripted_flow>("script", message, time));
  if (draw < 70)
    steps.sleep(time);
  else if (draw < 75)
    steps.send<actors_program::rover>("rover", message);
  else if (draw < 80)
    steps.publish(message);
  else
    return race(random, steps);
  return true;
}

/// Uses the steps of level 9. Below it, they stop the run.
bool scripted_flow::race(prng& random, flow& steps) {
  const auto task = steps.start_perform<std::int64_t>(actors_program::Script{random.next(), 0},
                                                      {.heartbeat_timeout = std::chrono::seconds{3}});
  const auto deadline = steps.start_sleep(std::chrono::seconds{5});
  const auto winner = steps.wait_first({task, deadline, flow::signal<inquiry>()});
  steps.set_status_value(static_cast<std::int64_t>(winner));
  if (winner == 0)
    steps.cancel(deadline);
  else if (winner == 1)
    steps.cancel(task);
  else if (const auto request = steps.receive<inquiry>(); random.chance(70))
    steps.respond(request, 7);
  else
    steps.reject(request, "not now");
  return winner == 0;
}

std::vector<replicated_actor> actors_with_workflow() {
  auto actors = actors_program::all_actors();
  actors.push_back(make_workflow<scripted_flow>("script"));
  return actors;
}

class workflows_workload {
public:
  workflows_workload(prng& random, transcript& run)
      : random_(random),
        group_({.level = pick(random, workflows_level, recorded_level), .program = actors_with_workflow},
               run) {}

  void step() {
    now_ms_ += random_.below(300);
    std::vector<command> batch;
    for (auto left = pick(random_, 1, 4); left > 0; --left) {
      batch.push_back(random_.chance(30) ? tick() : from_client());
      batch.back().time_ms = now_ms_;
    }
    if (random_.chance(0.3))
      batch.append_range(group_.upgrade());
    group_.apply(batch);
    if (random_.chance(0.3))
      group_.restore({});
  }

  /// Adds each run with its steps to the transcript, and returns the number of completed ones.
  int show_runs() {
    workflow_wire::Show wanted;
    wanted.set_with_steps(true);
    int completed = 0;
    for (const auto* key : run_keys) {
      const auto show = workflow_request("script", workflow_messages::show, key, wanted);
      const auto report = effect_rows::parse<workflow_wire::Report>(group_.query(show.body.view()));
      completed += report.run().status() == workflow_wire::COMPLETED ? 1 : 0;
    }
    return completed;
  }

private:
  template <class Message>
  static actor_request to_run(const Message& message) {
    return make_actor_request({"script", Message::message_name, message.name, encode_value(message)}, false);
  }

  static command tick() {
    effect_wire::Request request;
    request.set_node(1);
    request.mutable_tick();
    command made;
    made.id.session = no_session;
    made.kind = command_kind::node;
    made.body = encode_effects_request(request);
    return made;
  }

  command from_client() {
    const auto request = next_request();
    const auto body = random_.chance(5) ? with_trace(request.body, sample_trace()) : request.body;
    return group_.from_client(body.view(), request.key);
  }

  actor_request next_request() {
    static constexpr std::array controls{workflow_messages::cancel, workflow_messages::retry,
                                         workflow_messages::terminate};
    const actors_program::Named input{pick(random_, run_keys), {random_.next(), 1}};
    const auto draw = random_.below(100);
    if (draw < 45)
      if (auto report = from_worker())
        return std::move(*report);
    if (draw < 65)
      return to_run(input);
    if (draw < 75)
      return to_run(Poke{input.name});
    if (draw < 80)
      return starting_with(to_run(Poke{input.name}), input.message_name, encode_value(input));
    if (draw < 88)
      return awaiting_response(to_run(Inquire{input.name}), std::to_string(random_.below(5)));
    if (draw < 93)
      return erase_run_request("script", input.name);
    return workflow_request("script", pick(random_, controls), input.name, workflow_wire::Control{});
  }

  /// Returns a heartbeat or an outcome if a recent event is a task. Its run may no longer wait for it.
  std::optional<actor_request> from_worker() {
    const auto last = read_effects_head(group_.rows()).event_last();
    std::vector<effect_wire::Event> tasks;
    for (auto position = last; position != 0 && tasks.size() < 4;) {
      const auto row = group_.rows().get(effect_rows::key(effect_rows::event, position));
      const auto event = effect_rows::parse<effect_wire::Event>(row.value_or(""));
      if (event.has_task())
        tasks.push_back(event);
      position = event.previous();
    }
    if (tasks.empty())
      return std::nullopt;
    const auto& event = pick(random_, tasks);
    if (random_.chance(25))
      return heartbeat_request("script", event.from().key(), event.task().ticket(), "half");
    effect_wire::Answer answer;
    *answer.mutable_ticket() = event.task().ticket();
    auto& outcome = *answer.mutable_outcome();
    if (random_.chance(70)) {
      outcome.set_type(event.task().result_type());
      outcome.set_body(encode_value(std::int64_t{42}));
    } else {
      outcome.set_kind(random_.chance(50) ? effect_wire::Outcome::FAILED : effect_wire::Outcome::REJECTED);
      outcome.set_body("broken");
    }
    return workflow_request("script", workflow_messages::task_done, event.from().key(), answer);
  }

  prng& random_;
  actors_group group_;
  std::uint64_t now_ms_ = 1'700'000'000'000;
};

}  // namespace

TEST_CASE("workflows write what the last release wrote") {
  int completed = 0;
  check_against_release("workflows", 20, [&](prng& random, transcript& run) {
    workflows_workload workload{random, run};
    for (int i = 0; i < 300; ++i)
      workload.step();
    completed += workload.show_runs();
  });
  CHECK(completed > 20);
}

}  // namespace quorate::testing
