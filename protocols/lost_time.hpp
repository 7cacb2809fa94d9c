// SPDX-License-Identifier: BSD-3-Clause
// Tells a member that it is slow itself.
#pragma once

#include "actors/ids.hpp"

namespace quorate {

/// Adds up, second by second, the time that a member loses to pauses of its process or to its disk. A single pause of
/// any length falls into one window, and so never makes it `slow`.
class lost_time {
public:
  static constexpr duration pause_min = std::chrono::milliseconds{15};
  static constexpr duration window = std::chrono::seconds{1};

  /// Only a late tick shows a pause. An owner that must know when idle too keeps ticking while `watching`.
  void watch(time_point now) { watched_until_ = now + 2 * window; }
  [[nodiscard]] bool watching(time_point now) const { return now < watched_until_; }
  void add(duration lost, time_point now) {
    lost_ += lost;
    watch(now);
  }
  /// Returns whether this tick ends a window.
  bool tick(time_point due, time_point now) {
    if (now - due > pause_min)
      add(now - due, now);
    if (std::chrono::abs(now - began_) < window)
      return false;
    const auto bad = lost_ * 3 > std::chrono::abs(now - began_);
    slow_ = bad && last_bad_;
    last_bad_ = bad;
    steady_ = lost_ * 10 < window;
    lost_ = {};
    began_ = now;
    return true;
  }
  /// It has lost more than a third of each of the last two windows.
  [[nodiscard]] bool slow() const { return slow_; }
  /// It has lost less than a tenth of the last one.
  [[nodiscard]] bool steady(time_point now) const { return steady_ || !watching(now); }

private:
  time_point began_{};
  time_point watched_until_ = time_point::min();
  duration lost_{};
  bool last_bad_ = false;
  bool slow_ = false;
  bool steady_ = true;
};

}  // namespace quorate
