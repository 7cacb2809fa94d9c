// SPDX-License-Identifier: BSD-3-Clause
// The two sizes of a test run: the default, and `tests/run.sh --full`.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::testing {

/// True if QUORATE_FULL or an explicit QUORATE_SEEDS asks for the long form of every test.
[[nodiscard]] bool full_run();

/// Returns `seeds` in a full run, otherwise `seeds / divisor`, rounded up.
[[nodiscard]] std::uint64_t seeds_for_tier(std::uint64_t seeds, std::uint64_t divisor = 20);

/// Reports a test that this machine cannot run. tests/run.sh lists these reports, and fails on them in CI.
void report_skip(std::string_view test, std::string_view reason);

}  // namespace quorate::testing
