// SPDX-License-Identifier: BSD-3-Clause
// What a node tells other nodes about its shard replicas.
#pragma once

#include "actors/ids.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// The numbers are sent to other nodes.
enum class replica_state : std::uint8_t {
  starting = 0,     ///< its store is being opened, or it has not heard a majority yet
  serving = 1,      ///< it is a member of its newest epoch, and has caught up
  catching_up = 2,  ///< it votes, but is behind the other members
  copying = 3,      ///< it is not a member yet, or no longer
  quarantined = 4,  ///< its state is damaged or has diverged, and it waits for another replica's
  stopped = 5,      ///< it does not run, or needs an operator
  // A node never reports the last two about itself.
  unreachable = 6,
  gone = 7,  ///< its disk is no longer in the cluster
};

/// The name in JSON and in metrics.
[[nodiscard]] std::string_view to_string(replica_state state);
/// The words that follow "the replica is".
[[nodiscard]] std::string state_text(replica_state state);

/// The size and the load of one replica. Each change is sent to other nodes, so producers should update it at most
/// once a second, and not at all while the shard is idle.
struct shard_load {
  std::uint64_t bytes = 0;                           ///< on disk
  std::optional<std::uint64_t> keys = std::nullopt;  ///< unset if the state machine does not count keys
  std::uint64_t writes_per_second = 0;
  std::uint32_t busy_percent = 0;  ///< of the time, it executes batches off the event loop; in steps of 10
  friend bool operator==(const shard_load&, const shard_load&) = default;
};

struct replica_report {
  replica_state state = replica_state::starting;
  epoch_id epoch = {};  ///< the newest that the replica has executed
  /// The members of that epoch. Empty if the shard map already has them.
  std::vector<node_id> members = {};
  shard_load load = {};
  bool serves_backup = false;  ///< it is a parent, and keeps the view of a backup's cut
  bool lacks_seal = false;     ///< it is a parent, and has not executed its seal
  friend bool operator==(const replica_report&, const replica_report&) = default;
};

/// How much more a node can hold. An unset field is unknown or unlimited.
struct node_room {
  std::optional<std::uint64_t> free_bytes = std::nullopt;    ///< for further replicas
  std::optional<std::uint32_t> replicas_max = std::nullopt;  ///< including those that it has
  std::optional<std::uint64_t> excess_bytes = std::nullopt;  ///< of replicas, which a full node must shed
  std::uint32_t cores = 0;                                   ///< that its process may use; 0: unknown
  bool lacks_hard_links = false;                             ///< a split copies the parents' files
  friend bool operator==(const node_room&, const node_room&) = default;
};

using replica_reports = std::map<group_id, replica_report>;

/// It travels with heartbeats and is never stored.
struct node_report {
  replica_reports replicas;
  node_room room = {};
  /// A voting member of a large cluster passed it on, and omitted the replicas that need no attention.
  bool partial = false;
  friend bool operator==(const node_report&, const node_report&) = default;
};
using shared_report = std::shared_ptr<const node_report>;
using reports_by_node = std::map<node_id, shared_report>;

}  // namespace quorate
