// SPDX-License-Identifier: BSD-3-Clause
// Limits the rate of an event, such as a line in the log.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>

namespace quorate::detail {

/// Gains a token in each `interval`, and holds those of `window` at most. It starts full.
class token_bucket {
public:
  token_bucket(duration interval, duration window) : interval_(interval), window_(window) {}

  [[nodiscard]] bool try_take(time_point now) {
    const auto full_at = std::max(full_at_, now) + interval_;
    if (full_at - now > window_)
      return false;
    full_at_ = full_at;
    return true;
  }

private:
  duration interval_;
  duration window_;
  time_point full_at_{};
};

}  // namespace quorate::detail
