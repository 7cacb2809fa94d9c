// SPDX-License-Identifier: BSD-3-Clause
// The latest figures of a node's shard roles.
#pragma once

#include "runtime/messages/local_messages.hpp"
#include "runtime/routing/router_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "sync/messages.hpp"

#include <map>
#include <mutex>
#include <string>

namespace quorate {

/// It is separate from `status_board`, so that health checks neither copy it nor depend on it.
/// Thread-safe: the node's actor writes, and client edges read.
class shard_board {
public:
  struct local_replica {
    std::string keyspace;
    std::uint32_t shard = 0;
    replica_stats replica = {};  ///< its `epoch` is null until the replica has started
    sync_stats sync = {};
    bool asleep = false;
  };
  /// A replica whose store cannot be opened or cloned.
  struct store_failure {
    std::string keyspace;
    std::uint32_t shard = 0;
    std::string why;
  };
  struct contents {
    shared_view view;  ///< null until the cluster is founded
    std::map<group_id, local_replica> replicas;
    std::map<std::string, routing_stats::counts, std::less<>> totals;  ///< since this node started
    std::map<group_id, store_failure> store_failures = {};
  };

  /// Also forgets the totals of keyspaces that no longer exist.
  void set_view(shared_view view);
  void add(const shards::Shard& row);
  void remove(group_id group);
  /// Shown until the group is added or removed.
  void set_store_failure(const shards::Shard& row, std::string why);
  /// These three ignore a group that was not added.
  void report(group_id group, const replica_stats& stats);
  void report(group_id group, const sync_stats& stats);
  void set_asleep(group_id group, bool asleep);
  void report(const routing_stats& stats);

  [[nodiscard]] shared_view view() const;
  [[nodiscard]] contents get() const;

private:
  mutable std::mutex mutex_;
  contents contents_;
};

}  // namespace quorate
