// SPDX-License-Identifier: BSD-3-Clause
// When a replica's state is flushed.
#pragma once

#include "actors/ids.hpp"
#include "runtime/messages/timings.hpp"

#include <cstddef>

namespace quorate {

/// Asks for a flush where much has been written since the last one, and now and then while anything has; one at a time,
/// unless one does not come back for long.
class flush_schedule {
public:
  flush_schedule(duration every, const log_limits& log) : every_(every), log_(log) {}

  /// The state begins flushed up to `flushed`.
  void begin(log_index flushed, time_point now);
  /// A batch of this size has been applied.
  void wrote(std::size_t bytes) { bytes_ += bytes; }
  /// A snapshot has taken the place of the state; it is flushed.
  void replaced() { bytes_ = 0; }
  /// \returns whether to start a flush now; then it counts as started
  [[nodiscard]] bool due(log_index next, log_index flushed, time_point now);
  /// The same for a state that is not going to change: any unflushed write is due.
  [[nodiscard]] bool due_at_rest(log_index next, log_index flushed, time_point now);

private:
  duration every_;
  log_limits log_;
  log_index asked_;
  time_point asked_at_{};
  std::size_t bytes_ = 0;
};

}  // namespace quorate
