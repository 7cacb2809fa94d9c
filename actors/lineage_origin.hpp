// SPDX-License-Identifier: BSD-3-Clause
// How the ID of a lineage records what has begun it.
#pragma once

#include "actors/hash.hpp"

#include <cstdint>
#include <string_view>

namespace quorate {

/// The origins of --restore-if-empty and --restore. That of --force-new-epoch-once is the flag's value.
inline constexpr std::string_view automatic_restore = "restore-if-empty";
inline constexpr std::string_view manual_restore = "restore";

/// Returns a lineage ID that records `origin`: 40 bits of `random`, and 24 bits of a hash of both. The origin has no field
/// in the bootstrap record, because older releases would take a record with an unknown field for another cluster's.
[[nodiscard]] inline std::uint64_t lineage_id_for(std::string_view origin, std::uint64_t random) {
  constexpr std::uint64_t random_bits = (std::uint64_t{1} << 40) - 1;
  return (hash_bytes(random & random_bits, origin) & ~random_bits) | (random & random_bits);
}

}  // namespace quorate
