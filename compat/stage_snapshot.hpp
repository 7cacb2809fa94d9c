// SPDX-License-Identifier: BSD-3-Clause
// The first release's message for a part of a snapshot. compat/staged_sync.hpp handles it.
#pragma once

#include "sync/messages.hpp"

namespace quorate {

/// sync -> replica: the pairs of a snapshot, in parts numbered from 0. Each part is answered by `came_to`.
struct stage_snapshot {
  static constexpr std::string_view name = "stage_snapshot";
  token transfer;
  std::uint64_t part = 0;
  std::vector<std::pair<std::string, std::string>> pairs;
  bool last = false;
  log_index at;
};

[[nodiscard]] inline std::string text(const stage_snapshot& message) {
  return "stage_snapshot part " + std::to_string(message.part);
}

[[nodiscard]] inline std::size_t wire_size(const stage_snapshot& /*message*/) {
  return 0;  // it never leaves its node
}

template <>
inline constexpr role_kind destination_of<stage_snapshot> = role_kind::replica;

}  // namespace quorate
