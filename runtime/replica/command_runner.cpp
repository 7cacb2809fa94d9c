// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/command_runner.hpp"

#include "actors/admission_hooks.hpp"
#include "actors/ensure.hpp"
#include "actors/execution_scope.hpp"
#include "actors/handler_guard.hpp"
#include "actors/limits.hpp"
#include "actors/partial_access.hpp"
#include "actors/probe_view.hpp"
#include "actors/storage_failure.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/replicated/requested_message.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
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

/// A std::bad_alloc that names the command.
class command_out_of_memory : public std::bad_alloc {
public:
  [[nodiscard]] const char* what() const noexcept override { return text_.what(); }

private:
  std::runtime_error text_{"out of memory" + execution_scope::describe()};
};

/// Which exceptions of a machine become an error response instead of stopping the node.
enum class caught : std::uint8_t {
  standard,    ///< std::exception, except std::bad_alloc
  any_type,    ///< also other types. Another replica may have more memory, so not std::bad_alloc
  everything,  ///< for queries, which no other replica executes
};

/// Calls `f`. \returns what it threw, as a sentence
template <class F>
std::optional<std::string> thrown_by(const state_machine& machine, caught which, F f) {
  std::optional<std::string> text;
  try {
    f();
  } catch (const std::bad_alloc&) {
    if (which != caught::everything) {
      handler_guard::mark_crash();
      throw command_out_of_memory{};
    }
    text = "the query ran out of memory";
  } catch (const invariant_broken&) {
    throw;
  } catch (const storage_failure&) {
    throw;
  } catch (const std::exception& e) {
    text = text_of(e);
  } catch (...) {
    text = "the state machine " + quoted(machine.name()) + " threw an object that is not a std::exception";
    if (which == caught::standard)
      throw std::runtime_error{*text + execution_scope::describe()};
  }
  execution_scope::leave_handler();
  // The machine has swallowed the exception of a failed read, so its result may be wrong.
  if (execution_scope::storage_has_failed())
    throw storage_failure{};
  return text;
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
    const auto bytes_max = a.is_large ? limits::large_outcome_bytes_max : limits::outcome_bytes_max;
    if (a.body.size() > bytes_max)
      return too_long(a.body.size(), bytes_max);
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
  const auto which = state.level() >= any_exception_level ? caught::any_type : caught::standard;
  auto* guard = handler_guard::current();
  if (auto refusal = guard != nullptr ? guard->enter_machine(commands, state) : std::nullopt)
    return refusal;
  auto wrong = thrown_by(machine, which, [&] { machine.apply(index, commands, state, answers); });
  if (guard != nullptr)
    guard->leave_machine();
  return wrong ? wrong : fault_of(answers, commands.size());
}

/// Whether the batch's record, if it needs one, has room for these writes and responses.
bool fits_into_record(const batch_state& state, const std::vector<machine_answer>& answers) {
  constexpr std::size_t entry_bytes = 12;
  auto* guard = handler_guard::current();
  if (guard == nullptr || !guard->limits_bytes())
    return true;
  auto bytes = state.changed_bytes(entry_bytes);
  for (const auto& answer : answers)
    bytes += answer.body.size() + answer.shown.size() + entry_bytes;
  return guard->take_bytes(bytes);
}

constexpr std::string_view record_is_full =
    "the command was not executed: while the members confirm each result, a batch may write 32 MiB";

}  // namespace

commands_run run_commands(state_machine& machine, log_index index, std::span<const command_view> commands,
                          batch_state& state) {
  commands_run run;
  run.results.reserve(commands.size());
  std::vector<machine_answer> answers;
  if (!try_commands(machine, index, commands, state, answers) && fits_into_record(state, answers)) {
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
    if (!fits_into_record(own, answers)) {
      run.results.push_back({{errc::overloaded, std::string{record_is_full}}});
      continue;
    }
    own.keep(state);
    run.results.push_back({std::move(answers.front())});
  }
  return run;
}

batch_state& batch_runner::run(std::span<const command_view> commands, std::uint32_t level) {
  const auto pending = commands.subspan(results_.results.size());
  auto& state = state_ ? *state_ : state_.emplace(below_, level);
  if (pending.empty())
    return state;
  if (results_.results.empty() && !has_hook_writes_) {
    results_ = run_commands(machine_, index_, pending, state);
    return state;
  }
  // In a layer of their own, so that an exception does not undo the earlier commands.
  batch_state layer{&state, state.level()};
  auto more = run_commands(machine_, index_, pending, layer);
  layer.keep(state);
  std::ranges::move(more.results, std::back_inserter(results_.results));
  results_.thrown += more.thrown;
  return state;
}

bool batch_runner::run_hook(std::span<const command_view> commands, std::uint32_t level,
                            const std::function<bool(machine_state&)>& hook) {
  auto& state = run(commands, level);
  batch_state layer{&state, state.level()};
  auto succeeded = false;
  if (thrown_by(machine_, caught::any_type, [&] { succeeded = hook(layer); }) || !succeeded)
    return false;
  layer.keep(state);
  has_hook_writes_ = true;
  return true;
}

machine_answer run_query(const state_machine& machine, std::string_view request, const store_view& view) {
  machine_answer answer;
  if (auto wrong = thrown_by(machine, caught::everything, [&] { answer = machine.query(request, view); }))
    return {errc::invalid_command, std::move(*wrong)};
  return answer;
}

std::vector<access_need> needs_of_command(const state_machine& machine, const command_view& command) {
  return needs_of_command(machine, command, 0);
}

std::vector<access_need> needs_of_command(const state_machine& machine, const command_view& command,
                                          std::uint32_t level) {
  std::vector<access_need> needs;
  const auto ask = [&] {
    auto revised = admission_hooks::in(machine).revised_needs(command, level);
    needs = revised ? std::move(*revised) : machine.needs(command);
  };
  if (thrown_by(machine, caught::standard, ask))
    return {{access_verb::write}, {access_verb::admin}};
  return needs;
}

std::vector<access_need> needs_of_query(const state_machine& machine, std::string_view request) {
  std::vector<access_need> needs;
  if (thrown_by(machine, caught::everything, [&] { needs = machine.needs_to_ask(request); }))
    return {{access_verb::read}, {access_verb::admin}};
  return needs;
}

std::vector<access_need> needs_in_state(const state_machine& machine, const command_view& command,
                                        const std::function<const store_view*()>& open_state) {
  return needs_in_state(machine, command, open_state, 0);
}

std::vector<access_need> needs_in_state(const state_machine& machine, const command_view& command,
                                        const std::function<const store_view*()>& open_state,
                                        std::uint32_t level) {
  const auto needs_in = [&](const store_view& state) {
    std::vector<access_need> needs;
    const auto ask = [&] {
      auto revised = admission_hooks::in(machine).revised_needs_in_state(command, state, level);
      needs = revised ? std::move(*revised) : machine.needs_in_state(command, state);
    };
    if (thrown_by(machine, caught::standard, ask))
      needs = {{access_verb::write}, {access_verb::admin}};
    return needs;
  };
  probe_view probe;
  if (auto needs = needs_in(probe); !probe.was_read)
    return needs;
  const auto* state = open_state();
  return state != nullptr ? needs_in(*state) : std::vector<access_need>{};
}

std::optional<std::vector<access_need>> alternative_needs_of_query(const state_machine& machine,
                                                                   std::string_view request,
                                                                   const principal_view& who,
                                                                   const store_view* state) {
  const auto* hooks = dynamic_cast<const partial_access*>(&machine);
  probe_view probe;
  const store_view& view = state != nullptr ? *state : probe;
  std::optional<std::vector<access_need>> needs;
  if (hooks == nullptr || thrown_by(machine, caught::everything,
                                    [&] { needs = hooks->alternative_needs_to_ask(request, who, view); }))
    return std::nullopt;
  if (probe.was_read)
    needs.emplace();
  return needs;
}

std::optional<std::string> refuse_query(const access_rules& rules, const state_machine& machine,
                                        std::string_view request, const principal_view& who,
                                        const store_view& state) {
  if (!rules.judged() || rules.is_admin(who))
    return std::nullopt;
  auto why = rules.refuse(who, needs_of_query(machine, request), requested_message(request));
  if (!why)
    return std::nullopt;
  // The first reason is the one to report: the alternative's could reveal keys from the state.
  const auto alternative = alternative_needs_of_query(machine, request, who, &state);
  return alternative && !rules.refuse(who, *alternative) ? std::nullopt : why;
}

std::optional<machine_answer> answer_instead_of_denial(const access_rules& rules,
                                                       const state_machine& machine, std::string_view request,
                                                       const principal_view& who, const store_view& state) {
  if (!who.name.starts_with(user_prefix) || !rules.still(who))
    return std::nullopt;
  const auto may = [&](const std::vector<access_need>& needs) { return !rules.refuse(who, needs); };
  std::optional<machine_answer> answer;
  const auto ask = [&] {
    answer = admission_hooks::in(machine).answer_instead_of_denial(request, who, may, state);
  };
  return thrown_by(machine, caught::everything, ask) ? std::nullopt : answer;
}

}  // namespace quorate
