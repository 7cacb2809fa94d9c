// SPDX-License-Identifier: BSD-3-Clause
// Removes the responses that a group remembers for the commands of erased keys.
#pragma once

#include "runtime/framework/effects/effects.pb.h"
#include "runtime/replica/idempotency.hpp"

namespace quorate {

/// The executor's part of runtime/framework/effects/erasure_sweep.hpp. It reads the actors' marks and never writes them.
/// Invariant: an idempotency key stays when its response goes, so a retry is not executed.
class response_erasure {
public:
  /// The body of the command that takes the next step.
  static constexpr std::string_view step = "erase";

  [[nodiscard]] status load(const store_view& view);
  [[nodiscard]] const effect_wire::ResponseErasure& progress() const { return progress_; }

  /// Replaces the response if its key has been erased since, and no step has got to it yet.
  static void hide(const store_view& view, idempotency_table::record& known);
  /// Examines a page of the idempotency keys, or completes a purge. `view` is the state before the batch at `index`.
  void take_step(const store_view& view, log_index index, sessions& open, store_batch& writes);

private:
  effect_wire::ResponseErasure progress_;
};

}  // namespace quorate
