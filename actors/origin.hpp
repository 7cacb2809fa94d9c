// SPDX-License-Identifier: BSD-3-Clause
// Who sent a message, and whether it counts.
#pragma once

#include "actors/address.hpp"
#include "actors/ids.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate {

/// Travels with every message between roles.
struct origin {
  std::uint64_t cluster = 0;  ///< hash of the cluster's name and, once founded, of its founding
  group_id group;
  epoch_id epoch;
  node_id node;
  disk_id disk;
  boot_id boot;
  role_kind role = role_kind::node;  ///< of the sender
  friend bool operator==(const origin&, const origin&) = default;

  /// Where the sender is within its node.
  [[nodiscard]] constexpr role_address address() const { return {group, epoch, role}; }
};

template <class Inspector>
bool inspect(Inspector& f, origin& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("group", x.group),
                            f.field("epoch", x.epoch), f.field("node", x.node), f.field("disk", x.disk),
                            f.field("boot", x.boot),
                            f.field(
                                "role", [&x] { return static_cast<std::uint8_t>(x.role); },
                                [&x](std::uint8_t role) {
                                  x.role = static_cast<role_kind>(role);
                                  return true;
                                }));
}

/// What a node is there for that follows the log without a vote; of a member it means nothing.
enum class observer_purpose : std::uint8_t {
  joining,    ///< becomes a member as soon as it has caught up
  permanent,  ///< stays what it is
  standby,    ///< takes the place of a member that stays away for too long
};

/// A member of an epoch, or a node that follows it.
struct member {
  node_id id;
  std::string name;
  disk_id disk;
  std::string address = {};  ///< where other nodes reach it, "host:port"; empty where the spec says so
  std::string http = {};     ///< where clients do
  observer_purpose purpose = observer_purpose::joining;
  std::uint32_t level = 0;                  ///< the newest that its program speaks; 0: it has not said
  std::vector<std::string> protocols = {};  ///< that its program knows; none: it has not said
  // From level 5 on:
  std::string zone = {};                   ///< its failure domain; empty: it has not said
  std::vector<std::string> machines = {};  ///< that its program can run in a keyspace
  bool holds_shards = false;               ///< false: it only routes requests to shards
  std::string etcd = {};                   ///< the address of its etcd API; empty if it has none
  std::string etcd_member = {};            ///< from level 6 on: a serialized wire::EtcdMember
  friend bool operator==(const member&, const member&) = default;
};

/// Of which groups and epochs a role takes messages: one that a process has once, of all; one of an epoch, of that epoch
/// and of what outlives epochs; any other one, of all epochs of its group.
[[nodiscard]] constexpr bool takes_from(const role_address& self, const role_address& sender) {
  if (lives_in_process(self.role))
    return true;
  if (self.group != sender.group && !lives_in_process(sender.role))
    return false;
  return !lives_in_epoch(self.role) || !lives_in_epoch(sender.role) || self.epoch == sender.epoch;
}

/// Decides whether a message counts for a role. One of an epoch listens to that epoch's members; one that outlives epochs to
/// any node of the cluster, since members come and go, but to no number on another disk than it has: none is given twice.
/// Invariant: once a boot of a node was heard, no message of an earlier boot of that node passes.
class origin_filter {
public:
  enum class verdict : std::uint8_t {
    pass,
    foreign,     ///< another cluster, group or epoch, or no member
    other_disk,  ///< the right node on a disk that is not a member
    old_boot,    ///< from a process that is no more
  };

  /// `self`: the role itself, as it stamps what it sends. With no `members`, any node passes (before founding).
  origin_filter(const origin& self, const std::vector<member>& members) { adopt(self, members); }

  /// Others count from now on; what was heard of boots stays.
  void adopt(const origin& self, const std::vector<member>& members) {
    self_ = self;
    disks_.clear();
    for (const auto& m : members)
      disks_.emplace(m.id, m.disk);
  }

  [[nodiscard]] verdict check(const origin& from) {
    // Roles of one process trust one another, also across the moment when the cluster is founded.
    if (from.node == self_.node && from.disk == self_.disk && from.boot == self_.boot)
      return takes_from(self_.address(), from.address()) ? verdict::pass : verdict::foreign;
    if (from.cluster != self_.cluster || !takes_from(self_.address(), from.address()))
      return verdict::foreign;
    if (!disks_.empty()) {
      const auto known = disks_.find(from.node);
      if (known == disks_.end() && lives_in_epoch(self_.role))
        return verdict::foreign;
      if (known != disks_.end() && known->second != from.disk)
        return verdict::other_disk;
    }
    // By disk too: a wiped disk counts its boots from the beginning.
    auto& boot = boots_[{from.node, from.disk}];
    if (from.boot < boot)
      return verdict::old_boot;
    boot = from.boot;
    return verdict::pass;
  }

private:
  origin self_;
  std::map<node_id, disk_id> disks_;
  std::map<std::pair<node_id, disk_id>, boot_id> boots_;
};

}  // namespace quorate
