// SPDX-License-Identifier: BSD-3-Clause
// A state machine that is watched while it runs.
#pragma once

#include "actors/ensure.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/state_machine.hpp"
#include "tests/harness/core/check.hpp"

#include <exception>
#include <memory>
#include <optional>
#include <utility>

namespace quorate::testing {

/// Tells the checks of everything that it executes. A node answers what a machine throws, and goes on; where `may_throw` is
/// false the run fails instead: whoever tests a machine wants to know.
class watched_machine : public state_machine, public machine_extensions {
public:
  watched_machine(std::unique_ptr<state_machine> whole, node_id at, watchers& checks, verdict& result,
                  bool may_throw)
      : whole_(std::move(whole)), at_(at), checks_(checks), result_(result), may_throw_(may_throw) {}

  [[nodiscard]] std::string_view name() const override { return whole_->name(); }
  [[nodiscard]] std::vector<event_rows> events() const override { return whole_->events(); }
  void go_on_from_earlier(machine_state& state) const override { whole_->go_on_from_earlier(state); }
  void skip_past(machine_state& state, std::uint64_t floor) const override {
    whole_->skip_past(state, floor);
  }
  [[nodiscard]] bool frees_space(const command_view& command) const override {
    return whole_->frees_space(command);
  }
  [[nodiscard]] std::vector<machine_clock> clocks(const store_view& state) const override {
    return whole_->clocks(state);
  }
  [[nodiscard]] std::string move_clock(const machine_clock& from, std::uint64_t ms,
                                       node_id by) const override {
    return whole_->move_clock(from, ms, by);
  }
  [[nodiscard]] bool runs_actors() const override { return of(*whole_).runs_actors(); }
  [[nodiscard]] bool needs_time(const command_view& command) const override {
    return of(*whole_).needs_time(command);
  }
  [[nodiscard]] bool awaits_conversion(service_id service, const store_view& state,
                                       std::uint32_t level) const override {
    return of(*whole_).awaits_conversion(service, state, level);
  }
  [[nodiscard]] std::optional<std::uint64_t> next_deadline(service_id service, const store_view& state,
                                                           std::uint32_t level) const override {
    return of(*whole_).next_deadline(service, state, level);
  }
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    return of(*whole_).skip_clock(from, to_ms, rest_until_ms, by);
  }
  [[nodiscard]] std::optional<std::uint64_t> clock_horizon(service_id service,
                                                           const store_view& state) const override {
    return of(*whole_).clock_horizon(service, state);
  }
  [[nodiscard]] std::string move_clock_and_horizon(const machine_clock& from, std::uint64_t ms,
                                                   std::uint64_t lead_ms, node_id by) const override {
    return of(*whole_).move_clock_and_horizon(from, ms, lead_ms, by);
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    return whole_->needs(command);
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return whole_->needs_to_ask(request);
  }
  [[nodiscard]] std::vector<access_need> needs_in_state(const command_view& command,
                                                        const store_view& state) const override {
    return whole_->needs_in_state(command, state);
  }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    // A batch in which something was thrown comes again, command by command.
    if (std::exchange(told_, index) != index)
      checks_.tell(&check::executed, at_, index, commands);
    telling([&] { whole_->apply(index, commands, state, answers); });
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    machine_answer answer;
    telling([&] { answer = whole_->query(request, view); });
    return answer;
  }

private:
  template <class F>
  void telling(F f) const {
    try {
      f();
    } catch (const invariant_broken&) {
      throw;
    } catch (const std::exception& e) {
      if (!may_throw_)
        result_.fail("machine", std::string{"the machine threw: "} + e.what());
      throw;
    }
  }

  std::unique_ptr<state_machine> whole_;
  node_id at_;
  watchers& checks_;
  verdict& result_;
  bool may_throw_;
  std::optional<log_index> told_;  ///< the last batch that the checks know of
};

}  // namespace quorate::testing
