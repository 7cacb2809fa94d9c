// SPDX-License-Identifier: BSD-3-Clause
// The identity that distinguishes a keyspace from all others, also from those of the same name.
#pragma once

#include "actors/hash.hpp"
#include "runtime/shards/shards.pb.h"

namespace quorate {

/// The feature level from which a keyspace has a stored identity, and a re-created one has new revisions.
inline constexpr std::uint32_t keyspace_identity_level = 6;

/// The identity of a keyspace that was created below `keyspace_identity_level`, at this version of the map.
[[nodiscard]] inline std::uint64_t implied_identity(std::string_view name, std::uint64_t created) {
  return hash_bytes(created, name) | 1;
}

/// Never 0.
[[nodiscard]] inline std::uint64_t identity_of(const shards::Keyspace& keyspace) {
  return keyspace.id() != 0 ? keyspace.id() : implied_identity(keyspace.name(), keyspace.created());
}

/// The identity of the keyspace that a shard's snapshot is of. Snapshots of release 9d0d5fa have only its name.
[[nodiscard]] inline std::uint64_t identity_of(const wire::SnapshotHead& head) {
  return head.keyspace_id() != 0 ? head.keyspace_id() : implied_identity(head.keyspace(), 0);
}

/// Whether the row only stands for a shard that has never had a replica in this cluster.
[[nodiscard]] inline bool is_placeholder(const shards::Shard& row) {
  return row.first().members().empty();
}

/// The name that the group's state machine sees. It never changes, because commands must give the same results when they are
/// replayed.
[[nodiscard]] inline const std::string& keyspace_of_machine(const shards::Shard& row) {
  return row.original_keyspace().empty() ? row.keyspace() : row.original_keyspace();
}

}  // namespace quorate
