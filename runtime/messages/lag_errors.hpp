// SPDX-License-Identifier: BSD-3-Clause
// The errors of a lagging node and of an overloaded group.
#pragma once

#include "actors/ids.hpp"
#include "runtime/messages/error_detail.hpp"

#include <string>

namespace quorate::lag_errors {

/// For example "2.5 s".
[[nodiscard]] inline std::string seconds_text(duration time) {
  const auto tenths = time / std::chrono::milliseconds{100};
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

[[nodiscard]] inline payload lagging(duration lag) {
  return with_detail(
      "this node is lagging by " + seconds_text(lag) +
          "; the request was not executed (use another node, and check this node's disk and CPU)",
      {error_reason::lagging});
}

[[nodiscard]] inline payload overload(duration queue_delay) {
  return with_detail(
      "the members are overloaded: commands wait " + seconds_text(queue_delay) +
          " for execution; the request was not executed (retry later, and send fewer or cheaper writes)",
      {error_reason::overload});
}

}  // namespace quorate::lag_errors
