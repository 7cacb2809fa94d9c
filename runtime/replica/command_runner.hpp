// SPDX-License-Identifier: BSD-3-Clause
// Runs a state machine so that no command can end a cluster.
#pragma once

#include "runtime/access/rules.hpp"
#include "runtime/state/machine_view.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// From this feature level on, an exception of any type other than std::bad_alloc only rejects its command.
inline constexpr std::uint32_t any_exception_level = 6;

/// What has become of the commands of a batch.
struct commands_run {
  struct result {
    machine_answer answer;
    bool thrown = false;  ///< answer.body is the exception's text, which replicas may word differently
  };
  std::vector<result> results;  ///< one per command, in order
  std::uint64_t thrown = 0;     ///< how many of them
};

/// Executes the commands; `state` then has the writes of those that did not throw, and no others. See `state_machine` for what
/// counts as thrown. Passes std::bad_alloc on. Below `any_exception_level`, throws std::runtime_error if the machine
/// has thrown something that is not a std::exception.
[[nodiscard]] commands_run run_commands(state_machine& machine, log_index index,
                                        std::span<const command_view> commands, batch_state& state);

/// Executes the commands of a batch, normally in one call, but in several if a permission depends on the
/// state in between.
class batch_runner {
public:
  /// `below` is the machine's state before the batch, and outlives the runner.
  batch_runner(state_machine& machine, log_index index, const store_view* below)
      : machine_(machine), index_(index), below_(below) {}

  /// Executes those of `commands` that earlier calls have not, and returns the state after them. The feature
  /// level of the first call holds for the whole batch. \pre `commands` begins with the commands of the
  /// previous call
  batch_state& run(std::span<const command_view> commands, std::uint32_t level);
  /// Like `run`, and then calls `hook` on the state. Returns false if it has failed or thrown, which undoes its writes.
  /// \pre level >= any_exception_level
  [[nodiscard]] bool run_hook(std::span<const command_view> commands, std::uint32_t level,
                              const std::function<bool(machine_state&)>& hook);
  [[nodiscard]] bool has_hook_writes() const { return has_hook_writes_; }
  /// One result for each command executed so far.
  [[nodiscard]] commands_run& results() { return results_; }

private:
  state_machine& machine_;
  log_index index_;
  const store_view* below_;
  std::optional<batch_state> state_;
  commands_run results_;
  bool has_hook_writes_ = false;
};

/// Runs a query; whatever it throws becomes an error response. Only a failed read of the store passes through.
[[nodiscard]] machine_answer run_query(const state_machine& machine, std::string_view request,
                                       const store_view& view);

/// What somebody has to be allowed for it. Of what the machine throws at, everything: then nobody else can end a node with it.
[[nodiscard]] std::vector<access_need> needs_of_command(const state_machine& machine,
                                                        const command_view& command);
/// The same under the rules of a feature level. See admission_hooks::revised_needs.
[[nodiscard]] std::vector<access_need> needs_of_command(const state_machine& machine,
                                                        const command_view& command, std::uint32_t level);
[[nodiscard]] std::vector<access_need> needs_of_query(const state_machine& machine, std::string_view request);

/// Returns state_machine::needs_in_state. `open_state` is called only if the machine reads its state for this
/// command, so other commands do not pay for it. If it returns null, the result is empty.
[[nodiscard]] std::vector<access_need> needs_in_state(const state_machine& machine,
                                                      const command_view& command,
                                                      const std::function<const store_view*()>& open_state);
/// The same under the rules of a feature level.
[[nodiscard]] std::vector<access_need> needs_in_state(const state_machine& machine,
                                                      const command_view& command,
                                                      const std::function<const store_view*()>& open_state,
                                                      std::uint32_t level);

/// Returns partial_access::alternative_needs_to_ask, or nothing if the machine has no such hook. If `state`
/// is null and the result depends on it, the list is empty: the query is authorized when it runs.
[[nodiscard]] std::optional<std::vector<access_need>> alternative_needs_of_query(const state_machine& machine,
                                                                                 std::string_view request,
                                                                                 const principal_view& who,
                                                                                 const store_view* state);

/// Why `who` may not run the query on `state`, in one sentence; nothing if it is allowed.
[[nodiscard]] std::optional<std::string> refuse_query(const access_rules& rules, const state_machine& machine,
                                                      std::string_view request, const principal_view& who,
                                                      const store_view& state);

/// What a user gets instead of the denial of `refuse_query`, if anything. See admission_hooks::answer_instead_of_denial.
[[nodiscard]] std::optional<machine_answer>
answer_instead_of_denial(const access_rules& rules, const state_machine& machine, std::string_view request,
                         const principal_view& who, const store_view& state);

}  // namespace quorate
