// SPDX-License-Identifier: BSD-3-Clause
// Checks the rules of docs/operations/recovery.md in the startup model.
#pragma once

#include "tests/runtime/members/startup_cluster.hpp"

namespace quorate::testing::startup_model {

/// Remembers the first rule that a run breaks, and has the checks that are not tied to one step of a node.
class rule_checker {
public:
  explicit rule_checker(const abstract_cluster& cluster) : cluster_(cluster) {}

  /// Empty if no rule is broken.
  [[nodiscard]] const std::string& broken() const { return broken_; }

  void require(bool holds, const char* rule) {
    if (!holds && broken_.empty())
      broken_ = rule;
  }

  void check_no_peer_serves(const host& node) {
    for (const auto& peer : cluster_.hosts)
      require(!cluster_.surveys(node, peer) || peer.side != node.side || !cluster_.serves(peer),
              "1: a history is begun beside a serving majority");
    check_no_majority_is_loading(node);
  }

  /// With quick disks these nodes would serve by now, and `node` would give way to them.
  void check_no_majority_is_loading(const host& node) {
    for (const auto& slow : cluster_.hosts) {
      if (!slow.says_loading() || !cluster_.surveys(node, slow) || slow.side != node.side)
        continue;
      const auto& record = cluster_.histories.at(slow.key()).record;
      const auto voters = std::ranges::count_if(cluster_.hosts, [&](const host& peer) {
        return cluster_.surveys(node, peer) && peer.side == node.side &&
               (peer.says_loading() || peer.works()) && peer.key() == slow.key() &&
               find_disk(record, peer.self().disk) != nullptr &&
               find_disk(peer.self().record, peer.self().disk) != nullptr;
      });
      require(voters < 2 || 2 * voters <= record.members_size(),
              "4: a recovery does not wait for a slow majority");
    }
  }

  void check_outcome() {
    for (const auto& node : cluster_.hosts) {
      if (node.at == host::stage::running && node.self().fence == fence_kind::superseded)
        check_fence_is_needed(node);
      const auto runs = cluster_.has_majority(node, [](const host&) { return true; });
      require(!runs || !cluster_.is_current(node) || cluster_.serves(node),
              "2: a running majority does not serve");
      if (!cluster_.serves(node))
        continue;
      const auto& own = cluster_.histories.at(node.key());
      for (const auto& peer : cluster_.hosts) {
        if (cluster_.serves(peer) && is_later_lineage(node.self().lineage, peer.self().lineage))
          require(node.self().has_peers && own.origin != automatic_restore,
                  "1: a needless recovery goes on serving");
        if (const auto* voter = member_named(own.record, peer.self().name);
            voter != nullptr && are_together(node, peer) && cluster_.surveys(peer, node))
          require(disk_id{voter->disk()} == peer.self().disk, "3: a replaced volume stays out");
      }
    }
  }

private:
  void check_fence_is_needed(const host& node) {
    const auto has_stopped = [&](const host& peer) {
      return peer.at == host::stage::running && peer.key() == node.mounted.fenced_by && !peer.works();
    };
    const auto has_withstood = [&](const host& peer) {
      return peer.works() && peer.key() == node.key() &&
             std::ranges::count(peer.hello().standing().withstood(), node.mounted.fenced_by) > 0;
    };
    require(std::ranges::none_of(cluster_.hosts, has_stopped) ||
                std::ranges::none_of(cluster_.hosts, has_withstood),
            "2: two histories stop each other");
  }

  const abstract_cluster& cluster_;
  std::string broken_;
};

}  // namespace quorate::testing::startup_model
