// SPDX-License-Identifier: BSD-3-Clause
// Checks one shard's members against its row in the shard map.
#pragma once

#include "runtime/shards/shard_map.hpp"
#include "tests/harness/core/check.hpp"

#include <map>
#include <set>

namespace quorate::testing {

/// Compares the newest row and the newest epoch record that any node has executed.
/// Invariants: the members of the newest epoch are holders; a stable epoch is closed; no node erases its replica while an
/// epoch may need its votes, or votes again in an epoch whose votes it has erased; a row is removed only after its shard has
/// ended, and an ended shard executes nothing; only a restore removes it earlier, and then the members set
/// their replicas aside.
class placement_check : public check {
public:
  placement_check(verdict& result, shard_row row);
  [[nodiscard]] std::string_view name() const override { return "placement"; }

  /// The map has a new row for the group, or none any more.
  void placed(shard_row row);
  /// A restore has given the shard another group.
  void replaced() { removed_ = replaced_ = true; }
  /// A replica has brought its store to `index`.
  void advanced(log_index index, const store_view& state);
  /// The node has decided to erase its replica, or to set it aside.
  void erases(node_id node, bool set_aside);

  void started(const role_start& role) override;
  void erased(node_id node, disk_id disk) override;
  void durable(node_id node, log_index index) override;
  void executed(node_id node, log_index index, std::span<const command_view> commands) override;

  [[nodiscard]] const wire::Epoch& record() const { return records_.rbegin()->second; }

private:
  void check_holders();
  void check_stable();
  /// Whether a majority of the epoch's members has durably applied everything before it.
  [[nodiscard]] bool is_closed(const wire::Epoch& epoch) const;

  shard_row row_;  ///< the last one, if it was removed
  bool removed_ = false;
  bool replaced_ = false;
  std::map<std::uint64_t, wire::Epoch> records_;  ///< by epoch
  std::string record_bytes_;
  log_index newest_;
  std::optional<log_index> ended_at_;  ///< the first index behind the end mark
  std::map<node_id, log_index> furthest_durable_;
  std::map<node_id, std::set<epoch_id>>
      voting_;  ///< epochs in which the node's current replica has had roles
  std::map<node_id, std::set<epoch_id>> votes_erased_;
};

}  // namespace quorate::testing
