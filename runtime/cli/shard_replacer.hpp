// SPDX-License-Identifier: BSD-3-Clause
// Gives the shards of a keyspace new data, from snapshot files or none.
#pragma once

#include "runtime/backup/target.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/shard_sources.hpp"

#include <filesystem>
#include <set>

namespace quorate::cli {

struct shard_content {
  std::string name;
  std::uint64_t bytes = 0;  ///< approximate
  /// Passes a whole snapshot to the sink, or throws. Null: the shard becomes empty.
  std::function<void(const backups::byte_sink&)> read = {};
  /// Not 0: the snapshot is of an ancestor, and fills a shard of a keyspace with so many shards.
  std::uint32_t shards = 0;
  bool dry_run = false;  ///< the node only checks it
};

/// Every other shard of the keyspace would fail in the same way.
class keyspace_rejected : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Describes the first of `shards` that does not serve with all its replicas; empty if all do.
[[nodiscard]] std::string first_unsettled(const keyspace_info& keyspace,
                                          const std::set<std::uint32_t>& shards);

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
  /// Makes `content` the shard's state. Returns false, and leaves the shard alone, if it serves by now. `replicas` is for a
  /// new keyspace. --replicas overrides it, and also changes an existing keyspace.
  /// Throws `unreachable` if a later attempt may succeed.
  bool send(std::uint32_t shard, const shard_content& content, std::uint32_t replicas);
  /// Sends the snapshot in `file`, or with an empty path makes the shard empty. A failure of this shard alone is printed, and
  /// makes `finish` throw. See shard_content for `shards`.
  void replace(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t replicas,
               std::uint32_t shards = 0);
  /// Throws unless a node would fill that shard from its ancestor's snapshot in `file`. Changes nothing.
  void check(std::uint32_t shard, const std::filesystem::path& file, std::uint32_t shards);
  /// Prints the replaced shards. If the keyspace is `complete`, it first waits for them, and no others, as --wait says,
  /// and throws if any shard has no data.
  void finish(bool complete);

private:
  void replace_at(const node_report& node, std::uint32_t shard, const shard_content& content,
                  std::uint32_t replicas) const;
  [[nodiscard]] keyspace_layout current_layout();
  /// Returns the keyspace as it is afterwards.
  [[nodiscard]] keyspace_layout wait_for_replaced();

  const invocation& args_;
  std::string path_;
  std::vector<node_report> nodes_;
  std::vector<node_report> serving_;  ///< the nodes that respond and are not fenced
  endpoints cluster_;
  std::optional<keyspace_layout> keyspace_;
  nlohmann::json replaced_ = nlohmann::json::array();
  std::set<std::uint32_t> awaited_;
  std::set<std::uint32_t> failed_;
  table rows_{{"SHARD", "NODE"}};
};

}  // namespace quorate::cli
