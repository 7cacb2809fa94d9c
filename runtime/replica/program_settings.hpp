// SPDX-License-Identifier: BSD-3-Clause
// What a replica knows of the program that it runs in.
#pragma once

#include "actors/ids.hpp"

#include <memory>

namespace quorate {

class crash_notes;

struct program_settings {
  /// Equal for nodes whose handlers compute the same results. 0: the replica executes every batch by itself.
  std::uint64_t id = 0;
  bool confirms = false;  ///< a majority has to agree on every result, even with equal programs
  duration
      handler_timeout{};  ///< a call that takes longer counts as crashed, and ends the node; 0: none does
  std::shared_ptr<crash_notes> crashes = {};  ///< may be null
};

}  // namespace quorate
