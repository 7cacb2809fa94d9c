// SPDX-License-Identifier: BSD-3-Clause
// The cluster sizes that expensive scenarios run with.
#pragma once

#include "tests/tier.hpp"

#include <vector>

namespace quorate::testing {

[[nodiscard]] inline std::vector<std::size_t> cluster_sizes_for_tier() {
  return full_run() ? std::vector<std::size_t>{3, 5} : std::vector<std::size_t>{3};
}

}  // namespace quorate::testing
