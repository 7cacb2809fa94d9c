// SPDX-License-Identifier: BSD-3-Clause
// The limits and preconditions of a run's new steps.
#pragma once

#include "runtime/framework/workflows/run_store.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

namespace quorate {

/// Counts the steps and bytes of a run during one replay. A run that a cancellation has interrupted gets further room to undo its work.
class step_budget {
public:
  step_budget(const workflow_wire::Run& run, std::uint32_t level)
      : level_(level), items_(run.items()), bytes_(run.bytes()) {}

  void add(const workflow_wire::Step& step) { items_ += counted_items(step, level_); }
  void begin_undoing() { is_undoing_ = level_ >= run_control_level; }
  /// The function has got recorded results of this size.
  void pass_bytes(std::size_t bytes) { undo_bytes_ += is_undoing_ ? bytes : 0; }

  /// Whether a step with so many questions or tasks is too much.
  [[nodiscard]] bool is_exceeded_by(std::size_t count) const;
  /// Whether a cancellation would give the run more room.
  [[nodiscard]] bool can_grow() const { return !is_undoing_ && level_ >= run_control_level; }
  [[nodiscard]] std::string limit_text() const;

private:
  std::uint32_t level_;
  std::size_t items_;
  std::uint64_t bytes_;
  std::uint64_t undo_bytes_ = 0;
  bool is_undoing_ = false;
};

/// Returns why an offer of a task stops its run, or an empty text.
[[nodiscard]] std::string fault_of_task_options(const step_request& wanted);
/// Returns why a new step stops its run, or an empty text. `open_started` counts the run's started steps that have not ended.
[[nodiscard]] std::string fault_of_step(const workflow_definition& flow, const step_request& wanted,
                                        std::uint32_t level, int open_started);

}  // namespace quorate
