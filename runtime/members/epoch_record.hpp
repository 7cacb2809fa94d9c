// SPDX-License-Identifier: BSD-3-Clause
// The record of a group's epoch, and what a command may make of it.
#pragma once

#include "actors/errors.hpp"
#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "runtime/members/feature_level.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// The level of this program: what it writes into the log and reads there, and what members say to one another. A record of a higher one is not
/// for it.
///  1  sessions, changes of the cluster
///  2  commands of nodes' own roles, several state machines beside each other
///  3  owners of `mencius` tell the others what is settled
///  4  stricter rules for grants, tokens and leases; revisions that do not repeat across restores
///  5  keyspaces
///  6  keyspace identities, and recovery that keeps the shards; docs/operations/upgrading.md has the list
///  7  a delete in parts keeps the keys that are written meanwhile
///  8  pools, singletons and fences; events that a consumer has set aside; splitting keyspaces
///  9  a split keeps the history, and each new shard erases the other shards' part of it
/// 10  idempotency keys last for a time; revocations reach what a credential has created; atomic deletes of any size
inline constexpr std::uint32_t level_newest = 10;

/// The record of the epoch with which a group begins, at `level_implied`. The caller sets the stored level.
[[nodiscard]] wire::Epoch founding_epoch(const std::vector<member>& members, const std::string& protocol,
                                         const std::map<std::string, std::string>& options,
                                         std::uint64_t lag_max = 20'000);

[[nodiscard]] member member_of(const wire::Member& from);
[[nodiscard]] wire::Member to_wire(const member& from);
[[nodiscard]] std::vector<member> members_of(const wire::Epoch& record);
[[nodiscard]] std::vector<member> observers_of(const wire::Epoch& record);
[[nodiscard]] std::map<std::string, std::string> options_of(const wire::Epoch& record);
[[nodiscard]] bool is_member(const wire::Epoch& record, node_id node);
/// Whether the shard has ended in favour of its children.
[[nodiscard]] inline bool is_sealed(const wire::Epoch& record) {
  return record.split().first_child() != 0;
}
/// Whether the cluster uses slow heartbeats and connections on demand. See docs/operations/sharding.md.
[[nodiscard]] bool is_large_cluster(const wire::Epoch& record);
/// Who has this disk, member or observer; null: nobody.
[[nodiscard]] const wire::Member* find_disk(const wire::Epoch& record, disk_id disk);
/// "n1 (10.0.0.1:8101), n2": with the address for clients, where the record has one.
[[nodiscard]] std::string names_of(const wire::Epoch& record);

/// The epoch that follows `now` at `at` without anybody's vote: `alone` is its only member, and numbers that clients of another
/// history may hold are not given again.
[[nodiscard]] wire::Epoch forced_epoch(const wire::Epoch& now, const wire::Member& alone, log_index at);

/// What has become of a wire::Change.
struct change_result {
  errc code = errc::ok;
  std::string
      body;  ///< ADMIT: the node's number, 4 bytes; RECONFIGURE: the new epoch's, 8 bytes; a sentence where it failed
  std::optional<wire::Epoch> record;  ///< the new one, where something has changed
};

/// Executes a change that stands in the batch at `at`. The same on all replicas, whatever they are made of: it looks at the
/// record and the command, and at nothing else. Of two changes that were made for one epoch the first one counts.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 4.2, on members that catch up first;
/// M. Balakrishnan et al., "Virtual Consensus in Delos" (2020), section 3, on the conditional change.
[[nodiscard]] change_result execute_change(const wire::Epoch& now, std::string_view change, log_index at);

}  // namespace quorate
