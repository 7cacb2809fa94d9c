// SPDX-License-Identifier: BSD-3-Clause
// What a replica knows of the program that it runs in.
#pragma once

#include "actors/call_prober.hpp"
#include "actors/ids.hpp"

#include <memory>

namespace quorate {

class crash_notes;

struct program_settings {
  /// Equal for nodes whose handlers compute the same results. 0: the replica executes every batch by itself.
  std::uint64_t id = 0;
  /// True: a majority has to vote on every result, even with equal programs. False: results need not even wait for its hashes.
  std::optional<bool> confirms = {};
  duration
      handler_timeout{};  ///< a call that takes longer counts as crashed, and ends the node; 0: none does
  std::shared_ptr<crash_notes> crashes = {};  ///< may be null
  std::shared_ptr<call_prober> probes = {};   ///< likewise
  std::uint64_t restarts = 0;                 ///< of this process, after crashes of user code
  probed_machine machine = {};                ///< of the replica's group
};

}  // namespace quorate
