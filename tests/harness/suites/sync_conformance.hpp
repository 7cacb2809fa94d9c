// SPDX-License-Identifier: BSD-3-Clause
// The conformance suite for sync strategies.
#pragma once

#include "sync/contract.hpp"

namespace quorate::testing {

struct sync_conformance_options {
  sync::strategy_options options = {};
  std::uint64_t first = 1;  ///< the first seed
  std::uint64_t seeds = 24;
  /// The simulated time in which a node must catch up. Raise it for a strategy that waits on purpose.
  duration catch_up_within = std::chrono::seconds{10};
};

/// Checks the rules of docs/internals/sync.md, mostly in simulated clusters. Returns a line for the first broken one, with its seed. The
/// strategy need not be registered. It forks, so call it while the program has no other threads.
[[nodiscard]] std::vector<std::string> conformance(const sync::strategy& strategy,
                                                   const sync_conformance_options& how = {});

}  // namespace quorate::testing
