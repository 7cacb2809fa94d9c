// SPDX-License-Identifier: BSD-3-Clause
// Measures a snapshot transfer, and estimates its remaining time.
#pragma once

#include "sync/messages.hpp"

#include <string>

namespace quorate::sync {

/// Counts the bytes of keys and values that were copied or compared. A view with other rows has to be compared in full, so
/// it adds to the total.
/// Invariant: the bytes done never decrease, and never exceed a known total.
class copy_meter {
public:
  explicit copy_meter(time_point now) : began_(now), logged_(now) {}

  /// The transfer starts over on a view of about `row_bytes`; 0: unknown.
  void begin_view(std::uint64_t row_bytes);
  /// This much matches the current view.
  void matched(std::uint64_t bytes) { matched_ = bytes; }
  /// Nothing has been copied since the last call of `matched`, for lack of space. That time does not count.
  void waited(duration time) { began_ += time; }
  [[nodiscard]] std::uint64_t done_bytes() const { return earlier_ + matched_; }

  /// Sets `done_bytes`, `total_bytes` and `left`.
  void fill_in(snapshot_progress& progress, time_point now) const;
  /// Whether it is time for the next line in the log.
  [[nodiscard]] bool log_due(time_point now);

private:
  time_point began_;
  time_point logged_;
  std::uint64_t earlier_ = 0;  ///< done with earlier views
  std::uint64_t matched_ = 0;
  std::uint64_t row_bytes_ = 0;
};

/// "12 KiB" or "340 MiB", rounded up.
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);
/// "120 MiB of about 600 MiB, about 40 s left".
[[nodiscard]] std::string progress_text(const snapshot_progress& progress);

}  // namespace quorate::sync
