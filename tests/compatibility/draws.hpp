// SPDX-License-Identifier: BSD-3-Clause
// The workloads' random choices. The recorded digests depend on how these use the generator.
#pragma once

#include "actors/prng.hpp"

#include <cstdint>

namespace quorate::testing {

/// Returns a number from `low` to `high`, inclusive.
[[nodiscard]] inline std::uint32_t pick(prng& random, std::uint32_t low, std::uint32_t high) {
  return static_cast<std::uint32_t>(random.between(low, high));
}

/// \pre `list` is not empty
template <class List>
[[nodiscard]] const auto& pick(prng& random, const List& list) {
  return list[static_cast<decltype(list.size())>(random.below(static_cast<std::uint64_t>(list.size())))];
}

}  // namespace quorate::testing
