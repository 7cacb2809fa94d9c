// SPDX-License-Identifier: BSD-3-Clause
// The limits and defaults of keyspaces.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate {

namespace limits {

inline constexpr std::size_t keyspaces_max = 64;
inline constexpr std::uint32_t shards_max = 1'024;        ///< of one keyspace
inline constexpr std::size_t replicas_of_node_max = 256;  ///< of all keyspaces
/// The file descriptors that a node sets aside for each replica. It holds fewer replicas if it has too few.
inline constexpr std::size_t files_per_replica = 20;

}  // namespace limits

/// Keyspaces of this machine run the replicated actors that group 0 has enabled.
inline constexpr std::string_view actor_keyspace_machine = "services";

namespace keyspace_defaults {

inline constexpr std::uint32_t shards = 12;
inline constexpr std::uint32_t replicas = 3;
inline constexpr std::string_view machine = "key_value";

}  // namespace keyspace_defaults

}  // namespace quorate
