// SPDX-License-Identifier: BSD-3-Clause
// What GET /cluster and GET /healthz say.
#pragma once

#include "runtime/members/level_schedule.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/observe/damage_board.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/observe/status_board.hpp"

#include <optional>
#include <string>

namespace quorate {

/// The history that a node's data belongs to; see docs/operations/recovery.md.
struct history_facts {
  std::uint64_t id = 0;
  std::uint64_t bootstrap = 0;  ///< the same for all histories of a cluster
  std::uint64_t begun_ms = 0;   ///< 0 unless a restore or a forced recovery has begun it
  bool is_automatic = false;    ///< --restore-if-empty has begun it
  std::uint64_t index = 0;
  std::optional<std::uint64_t> keys = std::nullopt;  ///< outside keyspaces
  std::map<std::string, std::uint64_t> others = {};  ///< the IDs of other histories, by the node that was met
  std::vector<std::string> set_aside = {};           ///< names in the data directory
};

/// What the roles' figures do not hold.
struct page_facts {
  std::string cluster;
  node_id self;
  std::string name;
  disk_id disk;
  boot_id boot;
  std::string protocol;  ///< of the spec, until founded
  std::string balancer;  ///< of the spec, until this node's balancer runs
  std::string sync;
  std::string machine;
  std::vector<node_id> connected;
  http_stats http;
  std::uint64_t journal_batches = 0;
  std::uint64_t journal_bytes = 0;
  std::uint64_t state_bytes = 0;
  disk_stats room;
  struct link_stats {
    std::uint64_t in_flight = 0;
    std::uint64_t dropped = 0;
  };
  std::map<node_id, link_stats> links;
  std::map<node_id, std::string> names;
  std::uint64_t lineage = 0;      ///< changes with each restore or forced recovery
  std::string peer_address = {};  ///< this node's, from the config file
  shard_board::contents shards = {};
  std::size_t replicas_set_aside = 0;
  bool empty = false;  ///< the data directory had no cluster at the start
  std::optional<std::uint64_t> recovered_index = std::nullopt;  ///< of the last restore or forced recovery
  std::string version = {};
  std::string scale_down_blocked = {};  ///< why a lower cluster.nodes.count has not taken effect
  level_schedule::outlook next_level = {};
  std::optional<history_facts> history = std::nullopt;
  std::size_t other_histories = 0;  ///< that the node has just met, without those that are fenced
  bool is_loading = false;          ///< the node has data and no fence, and its replica is replaying the log
  /// This node's clock minus the majority's, or minus the most distant member's if no majority agrees on the time.
  duration clock_offset{};
  bool has_agreed_clock = true;
  bool has_wrong_clock = false;                     ///< the offset is beyond the tolerance
  std::uint64_t calendar_ms = 0;                    ///< the time that the node uses; 0: the system's
  std::string mode = "native";                      ///< how the node was started
  bool has_pools = false;                           ///< set only for the console
  std::shared_ptr<const damage_board> damage = {};  ///< null while the node waits for a cluster
};

/// Whether the node is about to vote, or has not executed its own admission yet.
[[nodiscard]] bool is_joining(const wire::Epoch& record, node_id node);

/// The text of a JSON object.
[[nodiscard]] std::string cluster_page(const page_facts& facts, const status_board::contents& board);

/// Healthy while this node, `self`, belongs to the cluster, can reach a majority of its members, and enough of them can take writes.
[[nodiscard]] health_state health_of(const status_board::contents& board, node_id self);

}  // namespace quorate
