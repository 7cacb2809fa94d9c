// SPDX-License-Identifier: BSD-3-Clause
// Seeds that are known to expose a mutant or reach a rare path, kept in tests/known_seeds.txt.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace quorate::testing {

/// Returns the seed recorded for `name`, if any.
[[nodiscard]] std::optional<std::uint64_t> known_seed(const std::string& name);

/// Records the result of a search if QUORATE_WRITE_SEEDS is set. Otherwise only reports an outdated record.
void record_seed(const std::string& name, std::uint64_t seed);

/// Returns whether a seed from 1 to `last` satisfies `exposes`. The recorded seed is tried first, so an outdated record
/// costs time but does not change the result.
[[nodiscard]] bool any_seed(const std::string& name, std::uint64_t last,
                            const std::function<bool(std::uint64_t)>& exposes);

}  // namespace quorate::testing
