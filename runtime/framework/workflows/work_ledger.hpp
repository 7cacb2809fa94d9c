// SPDX-License-Identifier: BSD-3-Clause
// What a strict run's function has left open or unexamined during one replay.
#pragma once

#include "runtime/framework/workflows/run_journal.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

#include <deque>
#include <set>

namespace quorate {

/// Invariant: each question, task and call of a run that completes has succeeded, or the function has examined its failure,
/// cancelled it, let it outlive the run, or been interrupted after starting it.
class work_ledger {
public:
  /// A failure that the function has not examined.
  struct oversight {
    std::uint32_t position = 0;
    /// The steps that a retry opens again. Empty if later steps may depend on the failure, or it cannot be repeated safely.
    std::vector<std::uint32_t> repeats = {};
  };

  explicit work_ledger(const run_journal& journal) : journal_(journal) {}

  /// The function passes this entry of the journal, or a new step.
  void pass(std::uint32_t position, const workflow_wire::Step& step);
  /// It gets a failed result of the step at this position.
  [[nodiscard]] std::shared_ptr<step_failure> hand_out(std::uint32_t position);

  /// Before a new step: a failure whose results it has destroyed. `steps` is the number of recorded ones.
  [[nodiscard]] std::optional<oversight> dropped_failure(std::uint32_t steps) const;
  /// At its end: any failure.
  [[nodiscard]] std::optional<oversight> any_failure(std::uint32_t steps) const;
  [[nodiscard]] oversight describe(std::uint32_t position, std::uint32_t steps) const;

  /// The started steps that the run must wait for. If it gives up, those from before its last wait are cancelled instead.
  [[nodiscard]] std::vector<std::uint32_t> open_work(bool gives_up) const;
  /// The steps whose late results do not matter.
  [[nodiscard]] std::vector<std::uint32_t> ignored() const;

private:
  /// The failures that one step or wait has returned.
  struct group {
    step_failure state;
    std::vector<std::uint32_t> positions = {};
    std::uint32_t shown_at = 0;
    std::optional<std::weak_ptr<step_failure>> results = {};  ///< set once the function has got one
  };

  void add_failures(std::uint32_t shown_at, const std::vector<std::uint32_t>& positions);
  /// Whether the run has to see to a started step's end.
  [[nodiscard]] bool is_owed(std::uint32_t position) const;

  const run_journal& journal_;
  std::deque<group> groups_;
  std::map<std::uint32_t, group*> group_of_;
  std::vector<std::uint32_t> started_;
  std::set<std::uint32_t> cancelled_;
  std::uint32_t last_wait_ = 0;
  std::uint32_t interrupted_at_ = 0;
};

}  // namespace quorate
