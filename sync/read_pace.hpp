// SPDX-License-Identifier: BSD-3-Clause
// Sizes the slices in which sync reads a state, so that each takes a short time on any disk.
#pragma once

#include "actors/ids.hpp"
#include "actors/role_limits.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace quorate::sync {

/// A role cannot look at the clock while it reads. It sets a timer without delay, and the time until that fires is the slice's.
/// Invariant: the size is within its limits.
class read_pace {
public:
  /// `target`: the time that a slice should not exceed.
  read_pace(const role_limits& memory, duration target)
      : bytes_max_(memory.of("sync.read_bytes_max", std::size_t{1} << 20)),
        bytes_min_(std::min<std::size_t>(memory.of("sync.read_bytes_min", 4 * 1024), bytes_max_)),
        bytes_(std::min(first_of_min * bytes_min_, bytes_max_)), target_(target) {}

  /// The size of the next slice.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_fastest() const { return bytes_ == bytes_max_; }

  /// A step that began at `now` has read a full slice.
  void slice_began(time_point now) { began_ = began_.value_or(now); }
  /// The timer has fired.
  void slice_ended(time_point now) {
    if (!began_)
      return;
    const auto took = now - *std::exchange(began_, std::nullopt);
    if (took > target_)
      bytes_ = std::max(bytes_ / static_cast<std::size_t>(took / target_ + 1), bytes_min_);
    else if (took < target_ / 2)
      bytes_ = std::min(2 * bytes_, bytes_max_);
  }

private:
  static constexpr std::size_t first_of_min = 16;

  std::size_t bytes_max_;
  std::size_t bytes_min_;
  std::size_t bytes_;
  duration target_;
  std::optional<time_point> began_;
};

}  // namespace quorate::sync
