// SPDX-License-Identifier: BSD-3-Clause
// The conformance suite for balancing policies.
#pragma once

#include "balancers/registry.hpp"

#include <vector>

namespace quorate::testing {

struct balancer_conformance_options {
  balancers::policy_options options = {};
  std::uint64_t first = 1;  ///< the first seed
  std::uint64_t seeds = 100;
};

/// Checks the rules of docs/operations/balancing.md. Returns a line for the first broken one, with its seed. The policy need not be
/// registered. It forks, so call it while the program has no other threads.
[[nodiscard]] std::vector<std::string> conformance(const balancer_policy& policy,
                                                   const balancer_conformance_options& how = {});

}  // namespace quorate::testing
