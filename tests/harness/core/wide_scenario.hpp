// SPDX-License-Identifier: BSD-3-Clause
// Scenarios of clusters whose nodes are far apart.
#pragma once

#include "tests/harness/core/scenario.hpp"

namespace quorate::testing {

/// A cluster without faults and with one member at each site. Until `until`, every site gets about
/// `per_second` writes and as many linearizable reads, without waiting for responses. A sync takes 0.2 ms.
[[nodiscard]] scenario calm_wide_scenario(const delay_matrix& distances, int per_second, time_point until);

/// Spreads a drawn scenario over random sites, and adds what only matters there: routes that change, clocks
/// that stand, jump and drift by up to 50 %, and members that fall behind the pace while they are cut off.
/// It also shortens the scenario, because paced members send messages all the time.
void draw_wide(scenario& s);

}  // namespace quorate::testing
