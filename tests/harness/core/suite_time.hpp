// SPDX-License-Identifier: BSD-3-Clause
// How long a suite may take: what explores, explores for a share of that.
#pragma once

#include <chrono>
#include <optional>

namespace quorate::testing {

/// When an exploration that begins now has used `share` (0 to 1) of the seconds that its suite has, or the suite has used
/// all of them, whichever is sooner; this may have passed. Nothing where nobody limits the suite: QUORATE_SECONDS says how
/// many it has, QUORATE_FULL=1 that they do not count, and where QUORATE_SEEDS
/// asks for a number of seeds they do not either.
/// An exploration that ends early has a number of seeds that it runs all the same, and says how many it has run.
[[nodiscard]] std::optional<std::chrono::steady_clock::time_point> end_of_share(double share);

}  // namespace quorate::testing
