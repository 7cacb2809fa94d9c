// SPDX-License-Identifier: BSD-3-Clause
// Gives the shards of a keyspace new data, from snapshot files or none.
// Internal header: it may change in any release.
#pragma once

#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/shard_sources.hpp"

#include <filesystem>

namespace quorate::cli {

/// What `keyspace restore` and `keyspace recover` share. All functions throw std::runtime_error.
class shard_replacer {
public:
  /// Surveys the cluster, and reads the keyspace that `args` names. `args` must outlive the object.
  explicit shard_replacer(const invocation& args);

  /// Unset if the keyspace does not exist.
  [[nodiscard]] const std::optional<keyspace_layout>& keyspace() const { return keyspace_; }
  /// Includes fenced nodes, and nodes that do not respond.
  [[nodiscard]] const std::vector<node_report>& nodes() const { return nodes_; }
  /// The shards that do not serve and will not repair themselves. \pre the keyspace exists
  [[nodiscard]] std::vector<std::uint32_t> restorable_shards() const;

  /// Prints the losses, and unless there are none or --yes is given, requires the keyspace's name on standard input.
  void confirm(const std::vector<std::string>& losses) const;
  /// Gives an existing keyspace the number of --replicas, if that is given.
  void apply_replicas_option();
  /// Makes the snapshot in `file` the shard's state, or with an empty path makes the shard empty. A shard that serves by now is
  /// left alone. `replicas` is for a new keyspace. --replicas overrides it, and also changes an existing keyspace.
  /// Throws `unreachable` if a later attempt may succeed.
  void replace(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t replicas);
  /// Waits as --wait says if the keyspace is `complete`, and prints the replaced shards.
  void finish(bool complete);

private:
  void replace_at(const node_report& node, std::uint32_t shard, const std::filesystem::path& file,
                  std::uint32_t replicas) const;

  const invocation& args_;
  std::string path_;
  std::vector<node_report> nodes_;
  std::vector<node_report> serving_;  ///< the nodes that respond and are not fenced
  endpoints cluster_;
  std::optional<keyspace_layout> keyspace_;
  nlohmann::json replaced_ = nlohmann::json::array();
  table rows_{{"SHARD", "NODE"}};
};

}  // namespace quorate::cli
