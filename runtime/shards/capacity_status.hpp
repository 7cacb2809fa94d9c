// SPDX-License-Identifier: BSD-3-Clause
// Explains to operators which limit of disk space or file descriptors keeps a replica from moving.
#pragma once

#include "runtime/shards/shard_view.hpp"

#include <string>

namespace quorate {

/// Judges by the nodes' reports, as the planner does. All results are empty if no such limit is in the way.
class capacity_status {
public:
  /// `view` must outlive the object.
  explicit capacity_status(const shard_view& view);

  /// For a shard that needs another node, but is not moving: what its stopped replicas wait for, and why the other nodes
  /// cannot take it.
  [[nodiscard]] std::string why_shard_waits(const shards::Shard& row) const;
  /// One cause for each of the shard's replicas that is stopped for lack of room.
  [[nodiscard]] std::vector<std::string> why_replicas_stopped(const shards::Shard& row) const;
  /// Whether its limit on open files allows the node no further replica.
  [[nodiscard]] bool lacks_open_files(node_id node) const;
  /// Why the node has too many replicas, or does not get its share. The words follow its name. A full disk is not
  /// mentioned, since it is reported by itself.
  [[nodiscard]] std::string why_node_is_limited(node_id node) const;
  /// Names a node that lacks the room for two more replicas of each of its shards of the keyspace, or for what they will write.
  /// Space that other splits and moves will still take is not free.
  /// `with_parents`: count the parents of earlier splits and their space, although they will soon be removed.
  [[nodiscard]] std::string why_cannot_double(const keyspace_entry& keyspace, bool with_parents) const;
  /// What the node has reported, with the general limit on replicas filled in.
  [[nodiscard]] node_room room_of(node_id node) const;

private:
  /// What a doubling adds to one node, and what earlier changes have left or will still add there.
  struct growth {
    std::size_t replicas = 0;
    std::uint64_t bytes = 0;
    std::uint64_t promised_bytes = 0;
    std::size_t kept_parents = 0;  ///< for nodes that are down
  };

  [[nodiscard]] std::map<node_id, growth> growth_by_doubling(const keyspace_entry& keyspace) const;
  /// The words follow the node's name.
  [[nodiscard]] std::string why_cannot_grow(node_id node, const growth& more, bool with_parents) const;
  [[nodiscard]] std::size_t replicas_on(node_id node) const;
  [[nodiscard]] std::size_t parents_on(node_id node) const;
  [[nodiscard]] bool is_full(node_id node) const;
  [[nodiscard]] std::string why_over_limit(node_id node) const;
  /// The words follow the node's name.
  [[nodiscard]] std::string why_cannot_take(node_id node, const shards::Shard& row) const;

  const shard_view& view_;
  cluster_nodes nodes_;
  std::map<node_id, std::size_t> replicas_;  ///< by the rows' targets
  std::map<node_id, std::size_t> parents_;   ///< likewise
};

}  // namespace quorate
