// SPDX-License-Identifier: BSD-3-Clause
// The words by which a shard's status says that it waits. `quorate doctor` looks for them, also in the status from
// nodes of earlier releases, so they must not change.
// Internal header: it may change in any release.
#pragma once

#include <string>
#include <string_view>

namespace quorate {

inline constexpr std::string_view waiting_words = "waiting for ";
/// The only thing that a shard waits for and that comes without an operator.
inline constexpr std::string_view awaited_plan = "a plan";

[[nodiscard]] inline std::string waiting_for(std::string_view what) {
  return std::string{waiting_words}.append(what);
}

/// Whether any part of `why` is from `waiting_for`.
[[nodiscard]] inline bool names_wait(std::string_view why) {
  return why.find(waiting_words) != std::string_view::npos;
}

}  // namespace quorate
