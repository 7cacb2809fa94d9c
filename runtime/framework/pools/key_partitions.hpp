// SPDX-License-Identifier: BSD-3-Clause
// Divides the keys of virtual actors into partitions, each of which has a lease like a singleton.
#pragma once

#include "actors/hash.hpp"

#include <string>
#include <string_view>

namespace quorate {

/// This and the hash must never change: nodes that differ in either could each run an instance of one key.
inline constexpr std::size_t key_partitions = 32;
/// Follows the name of virtual actors wherever it could be taken for a pool's. No name contains it.
inline constexpr char partition_mark = '#';

[[nodiscard]] inline std::size_t partition_of_key(std::string_view key) {
  return static_cast<std::size_t>(hash_bytes(0, key) % key_partitions);
}

/// The name of the partition's lease, and of its entry in a node's status.
[[nodiscard]] inline std::string partition_name(const std::string& pool, std::size_t partition) {
  return pool + partition_mark + std::to_string(partition);
}

}  // namespace quorate
