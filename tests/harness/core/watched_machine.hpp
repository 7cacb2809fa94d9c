// SPDX-License-Identifier: BSD-3-Clause
// A state machine that is watched while it runs.
#pragma once

#include "actors/ensure.hpp"
#include "actors/machine_wrapper.hpp"
#include "tests/harness/core/check.hpp"

#include <exception>
#include <memory>
#include <optional>
#include <utility>

namespace quorate::testing {

/// Tells the checks of everything that it executes. A node answers what a machine throws, and goes on; where `may_throw` is
/// false the run fails instead: whoever tests a machine wants to know.
class watched_machine : public machine_wrapper {
public:
  watched_machine(std::unique_ptr<state_machine> whole, node_id at, watchers& checks, verdict& result,
                  bool may_throw)
      : machine_wrapper(std::move(whole)), at_(at), checks_(checks), result_(result), may_throw_(may_throw) {}

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    // A batch in which something was thrown comes again, command by command.
    const auto is_next_part =
        in_parts_ && !commands.empty() && std::greater{}(commands.front().body.data(), last_told_);
    if (std::exchange(told_, index) != index || is_next_part) {
      checks_.tell(&check::executed, at_, index, commands);
      last_told_ = commands.empty() ? nullptr : commands.back().body.data();
    }
    telling([&] { machine_wrapper::apply(index, commands, state, answers); });
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    machine_answer answer;
    telling([&] { answer = machine_wrapper::query(request, view); });
    return answer;
  }

protected:
  /// A batch may come in several parts, with steps of a split between them.
  void expect_parts() { in_parts_ = true; }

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

  node_id at_;
  watchers& checks_;
  verdict& result_;
  bool may_throw_;
  std::optional<log_index> told_;    ///< the last batch that the checks know of
  const char* last_told_ = nullptr;  ///< the body of its last command, which lies in the batch's bytes
  bool in_parts_ = false;
};

}  // namespace quorate::testing
