// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/command_runner.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"

#include <algorithm>
#include <exception>
#include <new>
#include <stdexcept>

namespace quorate {

namespace {

constexpr std::size_t text_bytes_max = 256;  // of an exception, in an answer

std::string text_of(const std::exception& e) {
  auto text = printable(e.what());
  if (text.size() > text_bytes_max)
    text = text.substr(0, text_bytes_max) + "...";
  return "the state machine has refused it: " + (text.empty() ? "an exception without a text" : text);
}

/// Calls `f`. \returns what it threw, as a sentence
template <class F>
std::optional<std::string> thrown_by(const state_machine& machine, F f) {
  try {
    f();
    return std::nullopt;
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const invariant_broken&) {
    throw;
  } catch (const std::exception& e) {
    return text_of(e);
  } catch (...) {
    throw std::runtime_error{"the state machine " + quoted(machine.name()) +
                             " threw an object that is not a std::exception"};
  }
}

/// What is wrong with the answers, as a sentence.
std::optional<std::string> fault_of(const std::vector<machine_answer>& answers, std::size_t commands) {
  if (answers.size() != commands)
    return "the state machine has given " + std::to_string(answers.size()) + " answers to " +
           std::to_string(commands) + " commands";
  const auto too_long = [](std::size_t bytes, std::size_t most) {
    return "the state machine's answer has " + std::to_string(bytes) + " bytes, and may have " +
           std::to_string(most);
  };
  for (const auto& a : answers) {
    if (a.body.size() > limits::outcome_bytes_max)
      return too_long(a.body.size(), limits::outcome_bytes_max);
    if (a.shown.size() > limits::shown_bytes_max)
      return too_long(a.shown.size(), limits::shown_bytes_max);
  }
  return std::nullopt;
}

std::optional<std::string> try_commands(state_machine& machine, log_index index,
                                        std::span<const command_view> commands, machine_state& state,
                                        std::vector<machine_answer>& answers) {
  answers.clear();
  answers.reserve(commands.size());
  auto wrong = thrown_by(machine, [&] { machine.apply(index, commands, state, answers); });
  return wrong ? wrong : fault_of(answers, commands.size());
}

}  // namespace

commands_run run_commands(state_machine& machine, log_index index, std::span<const command_view> commands,
                          batch_state& state) {
  commands_run run;
  run.results.reserve(commands.size());
  std::vector<machine_answer> answers;
  if (!try_commands(machine, index, commands, state, answers)) {
    for (auto& a : answers)
      run.results.push_back({std::move(a)});
    return run;
  }
  // Which command it was, only a call of its own tells: a machine may write for many at once.
  state.undo();
  for (std::size_t i = 0; i < commands.size(); ++i) {
    batch_state own{&state, state.level()};
    if (auto wrong = try_commands(machine, index, commands.subspan(i, 1), own, answers)) {
      run.results.push_back({{errc::invalid_command, std::move(*wrong)}, true});
      ++run.thrown;
      continue;
    }
    own.keep(state);
    run.results.push_back({std::move(answers.front())});
  }
  return run;
}

machine_answer run_query(const state_machine& machine, std::string_view request, const store_view& view) {
  machine_answer answer;
  if (auto wrong = thrown_by(machine, [&] { answer = machine.query(request, view); }))
    return {errc::invalid_command, std::move(*wrong)};
  return answer;
}

std::vector<access_need> needs_of_command(const state_machine& machine, const command_view& command) {
  std::vector<access_need> needs;
  if (thrown_by(machine, [&] { needs = machine.needs(command); }))
    return {{access_verb::write}, {access_verb::admin}};
  return needs;
}

std::vector<access_need> needs_of_query(const state_machine& machine, std::string_view request) {
  std::vector<access_need> needs;
  if (thrown_by(machine, [&] { needs = machine.needs_to_ask(request); }))
    return {{access_verb::read}, {access_verb::admin}};
  return needs;
}

}  // namespace quorate
