// SPDX-License-Identifier: BSD-3-Clause
// Finds the replicas of a keyspace's shards, and downloads their snapshots.
#pragma once

#include "runtime/cli/doctor/cluster_survey.hpp"

#include <optional>

namespace quorate::cli {

/// A keyspace with what identifies its data.
struct keyspace_layout {
  struct shard {
    std::uint32_t group = 0;  ///< 0 if the shard has never had a replica
    bool lost = false;
    bool restoring = false;
    bool restorable = false;
    std::uint32_t parent = 0;  ///< the group from which a split has made it, or 0
  };

  /// A shard that was split, and that the map still lists.
  struct ancestor {
    std::uint32_t group = 0;
    std::uint32_t shard = 0;
    std::uint32_t shards = 0;  ///< of the keyspace at its time
  };

  keyspace_info info;
  std::string id;
  std::string restored_from;
  std::vector<shard> shards;
  std::vector<ancestor> ancestors = {};

  /// Reads the response to GET /keyspaces/NAME.
  [[nodiscard]] static keyspace_layout parse(const nlohmann::json& keyspace);
};

/// Returns the keyspace as the newest map shows it, among those of the first responding node's history. Throws
/// std::runtime_error if that map lacks it.
[[nodiscard]] keyspace_layout newest_layout(const std::vector<node_report>& nodes, const std::string& name);

[[nodiscard]] endpoints endpoint_of(common settings, const node_report& node);
/// A random odd number.
[[nodiscard]] std::uint64_t random_upload_id();

/// The replicas of one keyspace. Invariant: it never returns a snapshot of another group than the layout's, or
/// one of that group's ancestors.
class shard_sources {
public:
  struct source {
    const node_report* node = nullptr;  ///< valid until the next `save`
    std::uint64_t applied = 0;
  };

  /// With `local`, any replica with data counts, and a snapshot needs no majority.
  shard_sources(common settings, keyspace_layout layout, std::vector<node_report> nodes, bool local);

  /// 0 if no replica was ever seen.
  [[nodiscard]] std::uint32_t group_of(std::uint32_t shard) const { return groups_.at(shard); }
  /// With `local`, the nearest ancestor that has a usable replica if the shard itself has none. Otherwise the shard itself.
  [[nodiscard]] keyspace_layout::ancestor origin_of(std::uint32_t shard) const;
  /// The group of that ancestor, or 0 if it is the shard itself.
  [[nodiscard]] std::uint32_t parent_in_use(std::uint32_t shard) const;
  /// The usable replicas on nodes that respond, the most advanced first. They may be of `parent_in_use`.
  [[nodiscard]] std::vector<source> of(std::uint32_t shard) const;
  /// Saves a verified snapshot and returns its summary. Throws std::runtime_error.
  nlohmann::json save(std::uint32_t shard, const std::string& path);

private:
  [[nodiscard]] std::vector<source> replicas_of(std::uint32_t group) const;
  [[nodiscard]] std::uint32_t find_group(std::uint32_t shard) const;
  [[nodiscard]] nlohmann::json download(const node_report& node, std::uint32_t shard,
                                        const std::string& path) const;

  common settings_;
  keyspace_layout layout_;
  std::vector<node_report> nodes_;
  bool local_;
  std::vector<std::uint32_t> groups_;  ///< by shard; fixed at construction
};

}  // namespace quorate::cli
