// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/pruning_machine.hpp"

#include "actors/machine_wrapper.hpp"

#include <algorithm>
#include <atomic>
#include <stdexcept>

namespace quorate {

namespace {

/// Logs contain it, so it must never change.
constexpr std::string_view prune_command = "?prune";
static_assert(prune_command.front() == pruning_service);

bool is_prune_command(const command_view& command) {
  return command.kind == command_kind::node && is_pruning_step(command.body);
}

class pruning_machine final : public machine_wrapper {
public:
  using machine_wrapper::machine_wrapper;

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    if (std::ranges::none_of(commands, is_prune_command))
      return machine_wrapper::apply(index, commands, state, answers);
    while (!commands.empty()) {
      const auto before =
          static_cast<std::size_t>(std::ranges::find_if(commands, is_prune_command) - commands.begin());
      std::vector<machine_answer> made;
      if (before > 0)
        machine_wrapper::apply(index, commands.first(before), state, made);
      if (made.size() != before)
        throw std::length_error{"it must give one answer to each command"};
      std::ranges::move(made, std::back_inserter(answers));
      if (before == commands.size())
        return;
      if (needs_pruning(state))
        prune(state);
      ++steps_;
      answers.emplace_back();
      commands = commands.subspan(before + 1);
    }
  }

  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    auto all = machine_wrapper::clocks(state);
    // The timekeeper remembers a clock that disappears, so a finished one stays in the list.
    all.push_back(
        {.service = pruning_service, .ms = steps_, .keeper = {}, .unfinished = needs_pruning(state)});
    return all;
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    return from.service == pruning_service ? std::string{prune_command}
                                           : machine_wrapper::move_clock(from, ms, by);
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    return service == pruning_service ? std::nullopt : machine_wrapper::clock_horizon(service, state);
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    return service != pruning_service && machine_wrapper::awaits_conversion(service, state, level);
  }

  [[nodiscard]] bool frees_space(const command_view& command) const override {
    return is_prune_command(command) || machine_wrapper::frees_space(command);
  }
  [[nodiscard]] bool is_quick(const command_view& command) const override {
    return !is_prune_command(command) && machine_wrapper::is_quick(command);
  }
  [[nodiscard]] bool calls_user_code(const command_view& command) const override {
    return !is_prune_command(command) && machine_wrapper::calls_user_code(command);
  }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    return !is_prune_command(command) && machine_wrapper::needs_time(command);
  }

private:
  std::atomic<std::uint64_t> steps_ = 0;  ///< no part of the state; it only paces the timekeeper
};

}  // namespace

bool is_pruning_step(std::string_view body) {
  return body == prune_command;
}

std::unique_ptr<state_machine> make_pruning_machine(std::unique_ptr<state_machine> inner) {
  return std::make_unique<pruning_machine>(std::move(inner));
}

}  // namespace quorate
