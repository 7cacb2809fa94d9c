// SPDX-License-Identifier: BSD-3-Clause
// When a replica's state is flushed.
#pragma once

#include "actors/ids.hpp"
#include "actors/store.hpp"
#include "runtime/messages/timings.hpp"

#include <cstddef>

namespace quorate {

/// Asks for flushes by the amount of log that has been applied. The log is durable, so a flush only shortens a restart and
/// lets the log be truncated. Each flush spans all keys, and every few of them make the store rewrite a whole level.
/// Invariant: time alone causes no flush that the store calls costly, and none is asked for while one is running, unless
/// that one is overdue.
class flush_schedule {
public:
  /// `every`: the interval of cheap flushes while the state changes little.
  flush_schedule(duration every, const log_limits& log) : every_(every), log_(log) {}

  /// The state begins flushed up to `flushed`.
  void begin(log_index flushed, time_point now);
  /// A batch of this size has been applied.
  void wrote(std::size_t bytes) { bytes_ += bytes; }
  /// A snapshot has taken the place of the state; it is flushed.
  void replaced() { bytes_ = 0; }
  /// \returns whether to start a flush now; then it counts as started
  [[nodiscard]] bool due(log_index next, log_index flushed, time_point now,
                         flush_advice advice = flush_advice::cheap);
  /// The same for a state that is not going to change, so that waiting gains nothing.
  [[nodiscard]] bool due_at_rest(log_index next, log_index flushed, time_point now,
                                 flush_advice advice = flush_advice::cheap);
  /// Whether the last flush that was due has not ended.
  [[nodiscard]] bool running(log_index flushed) const { return flushed < asked_; }

private:
  /// Whether a flush frees enough of the log or of the store's memory to be worth its cost.
  [[nodiscard]] bool frees_much(flush_advice advice) const;
  void ask(log_index next, time_point now);

  duration every_;
  log_limits log_;
  log_index asked_;
  time_point asked_at_{};
  std::size_t bytes_ = 0;
};

}  // namespace quorate
