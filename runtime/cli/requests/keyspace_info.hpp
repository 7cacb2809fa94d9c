// SPDX-License-Identifier: BSD-3-Clause
// The placement of keyspaces as a node reports it, and its description in words.
#pragma once

#include "runtime/cli/requests/cluster_requests.hpp"
#include "runtime/shards/wait_text.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::cli {

struct replica_info {
  std::string node;
  bool member = false;
  std::string state;  ///< see replica_state
};

struct shard_info {
  std::uint32_t shard = 0;
  std::vector<std::string> members;
  std::vector<std::string> target;
  std::string why;  ///< what the shard waits for; empty if nothing
  bool available = true;
  std::vector<replica_info> replicas = {};
  std::optional<std::uint64_t> bytes = std::nullopt;
  std::optional<std::uint64_t> keys = std::nullopt;
  std::optional<std::uint64_t> writes_per_second = std::nullopt;
  std::uint64_t busy_percent = 0;
  bool taking_over = false;  ///< from the shard that was split
  bool pruning = false;      ///< it still stores keys of its sibling
  shard_wait waits_for = shard_wait::nothing;
  bool restoring = false;
  bool lost = false;  ///< it has not returned after a forced recovery or a restore

  /// Whether a member is starting or catching up.
  [[nodiscard]] bool is_settling() const;
  /// `why`, or else the members that neither serve nor are starting.
  [[nodiscard]] std::string detail() const;
  /// Whether it is new from a split, and has yet to take over, or prunes without moving.
  [[nodiscard]] bool is_splitting() const { return taking_over || (pruning && !is_moving()); }
  /// Whether a replica is being added or removed.
  [[nodiscard]] bool is_moving() const;
  /// "stable", "moving", "degraded" (a member does not serve), "splitting", "pruning", "pending" (any other unfinished
  /// change) or "unavailable".
  [[nodiscard]] std::string state() const;
  /// "shard 3 (n1,n2 -> n1,n4): copying to n4".
  [[nodiscard]] std::string description() const;
};

struct split_info {
  std::uint32_t shards = 0;  ///< the number to reach; 0 if the keyspace is not splitting
  std::string why = {};      ///< the present step
  bool blocked = false;
  std::string refusal = {};  ///< why the last split was given up
};

struct keyspace_info {
  std::string name;
  std::string machine;
  std::string protocol;
  std::uint32_t replicas = 0;
  bool stable = false;
  bool dropping = false;
  std::vector<shard_info> shards;
  bool auto_shards = false;
  split_info split = {};
  std::uint32_t node_cores = 0;                    ///< of the smallest node; known only while a shard is busy
  std::vector<std::string> parents_kept_for = {};  ///< nodes that are down and have missed a split

  /// Whether all shards are available and placed, and all members on reachable nodes serve.
  [[nodiscard]] bool is_settled() const;
  /// Returns "; " and the remedy if a shard lacks a node for a replica, or else an empty string.
  [[nodiscard]] std::string remedy_for_few_nodes() const;
  /// "stable", "dropping", "splitting into 24", or counts such as "2 moving, 1 unavailable".
  [[nodiscard]] std::string state() const;
  /// "12 shards, 3 replicas each, stable; replicas by node: n1 12, n2 12, n3 12".
  [[nodiscard]] std::string summary() const;
};

/// A keyspace of a node's config file that has not been created yet.
struct waiting_keyspace_info {
  std::string name;
  std::string machine;
  std::string protocol;
  std::uint32_t shards = 0;
  std::uint32_t replicas = 0;
  std::string why;
};

/// Returns "/keyspaces/NAME". Throws std::invalid_argument if the name is empty.
[[nodiscard]] std::string keyspace_path(const std::string& name);

/// Reads the response to GET /keyspaces/NAME.
[[nodiscard]] keyspace_info parse_keyspace(const nlohmann::json& keyspace);
/// Reads the response to GET /keyspaces.
[[nodiscard]] std::vector<keyspace_info> parse_keyspaces(const nlohmann::json& listing);
[[nodiscard]] std::vector<waiting_keyspace_info> parse_waiting_keyspaces(const nlohmann::json& listing);

/// Returns GET /keyspaces as the current endpoint sees it, without needing a majority. The object is empty if
/// that node cannot tell, or the user may not ask. Throws `unreachable`.
[[nodiscard]] nlohmann::json local_keyspaces(endpoints& node);

/// Describes what keeps replicas on `node`, or returns an empty string if it has none.
[[nodiscard]] std::string drain_progress(const std::vector<keyspace_info>& keyspaces,
                                         const std::string& node);

/// "a,b,c", or "-".
[[nodiscard]] std::string comma_separated(const std::vector<std::string>& names);
/// "1 shard", "2 shards".
[[nodiscard]] std::string count_text(std::size_t count, const std::string& noun);

}  // namespace quorate::cli
