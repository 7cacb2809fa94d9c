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

/// Whether any part of `why` waits for something that only an operator can provide.
[[nodiscard]] inline bool needs_operator(std::string_view why) {
  for (auto at = why.find(waiting_words); at != std::string_view::npos; at = why.find(waiting_words, at + 1))
    if (!why.substr(at + waiting_words.size()).starts_with(awaited_plan))
      return true;
  return false;
}

}  // namespace quorate
