// SPDX-License-Identifier: BSD-3-Clause
// What a client edge takes on at once, and how long it waits for others.
#pragma once

#include "actors/ids.hpp"

#include <cstddef>

namespace quorate {

struct edge_limits {
  std::size_t requests_max = 4'096;  ///< unanswered writes at once, and as many reads; beyond: overloaded
  std::size_t bytes_max = 64 * 1024 * 1024;  ///< of their bodies
  /// A command that another node does not answer for so long goes to one that has not had it, then for twice
  /// as long, …, and at last to this node's own replica, where it stays.
  duration patience = std::chrono::milliseconds{500};
};

}  // namespace quorate
