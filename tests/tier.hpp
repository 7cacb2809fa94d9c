// SPDX-License-Identifier: BSD-3-Clause
// The three sizes of a test run: the default, `tests/run.sh --full`, and a search with `--seeds`.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::testing {

/// True if QUORATE_FULL or an explicit QUORATE_SEEDS asks for the long form of every test.
[[nodiscard]] bool full_run();

/// True if QUORATE_SEEDS asks for a search, which may take hours.
[[nodiscard]] bool seed_search();

/// Returns `seeds` in a search. The default is `seeds / divisor`, rounded up, and a full run has up to four times that.
[[nodiscard]] std::uint64_t seeds_for_tier(std::uint64_t seeds, std::uint64_t divisor = 20);

/// Reports a test that this machine cannot run. tests/run.sh lists these reports, and fails on them in CI.
void report_skip(std::string_view test, std::string_view reason);

}  // namespace quorate::testing
