// SPDX-License-Identifier: BSD-3-Clause
// Executes batches without changing the state, to obtain their records.
#pragma once

#include "runtime/replica/executor.hpp"
#include "runtime/replica/result_votes.hpp"
#include "runtime/state/overlay_store.hpp"
#include "sync/messages.hpp"

namespace quorate {

/// A copy of the executor runs on a view of the store, and its writes stay in memory.
/// Invariant: a trial ends after any batch that changes the members or their programs, since another member may lead from there on.
class batch_trial {
public:
  static constexpr std::size_t batches_max = 64;
  static constexpr std::size_t commands_max = 2'048;

  /// `state` is the store of `from`. The copy of the last trial is used again if `from` has followed it. `is_reported`: the handlers' log
  /// lines and spans are written.
  void prepare(const executor& from, std::shared_ptr<const store_view> state,
               std::vector<placed_batch> batches, trial_kind kind, bool is_reported);
  /// On any thread.
  void run();
  [[nodiscard]] std::vector<tried_result> take_results() { return std::exchange(results_, {}); }

private:
  std::optional<overlay_store> rows_;
  std::unique_ptr<executor> runner_;
  std::vector<placed_batch> batches_;
  bool is_reported_ = false;
  std::vector<tried_result> results_;
};

}  // namespace quorate
