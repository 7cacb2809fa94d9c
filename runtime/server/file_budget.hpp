// SPDX-License-Identifier: BSD-3-Clause
// File descriptors: how many the system grants, and who may have them.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

#include <variant>

namespace quorate {

/// Who may have how many of a process's file descriptors.
/// Invariant: together they are no more than were granted, so that no client can take what storage or another
/// node needs.
struct file_budget {
  std::uint64_t granted = 0;
  std::uint64_t storage = 0;      ///< journal and state
  std::uint64_t nodes = 0;        ///< connections at the port for other nodes, and those that are dialled
  std::uint64_t own = 0;          ///< log, spec, locks, event loops, what libraries open
  std::uint64_t turned_away = 0;  ///< clients beyond `connections` that are still told so
  std::uint64_t connections = 0;  ///< clients: those of the spec, or as many as are left
  std::uint64_t shards = 0;  ///< the stores of shards: what is left after clients; see make_room_for_shards
  std::uint64_t etcd_connections = 0;  ///< like `connections`; the two ports share what is left equally

  /// Or why that is too few to run with.
  [[nodiscard]] static std::variant<file_budget, failure>
  of(std::uint64_t granted, const cluster_spec& spec, std::uint64_t segment_bytes, bool serves_etcd = false);

  /// Moves descriptors from the clients to the shards, until these have enough for the most replicas that a node may hold,
  /// or half of what both have together. The `stores` that are already on the disk may get up to seven eighths.
  void make_room_for_shards(std::uint64_t stores);
  /// Moves half of the descriptors that the most replicas would not need to group 0's store, up to a limit. Returns how
  /// many files that store may keep open. Called once, after make_room_for_shards.
  [[nodiscard]] int give_spare_to_state();
  /// The modules' client ports share one budget of connections.
  [[nodiscard]] std::uint64_t share_of_port(std::size_t ports) const { return etcd_connections / ports; }
  /// How many replicas the descriptors for shards suffice for.
  [[nodiscard]] std::uint32_t replicas_max() const;
};

/// Raises the limit of open files as far as the system lets us. \returns what holds then
[[nodiscard]] std::uint64_t raise_file_limit();

}  // namespace quorate
