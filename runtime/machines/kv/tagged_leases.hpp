// SPDX-License-Identifier: BSD-3-Clause
// The rules for leases in a keyspace, where each belongs to one routing key.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/rows.hpp"

namespace quorate::kvs {

class batch;

/// From this feature level on, keyspaces have leases.
inline constexpr std::uint32_t tagged_leases_level = 8;

/// From this one on, a revocation there checks the lease's keys, and elsewhere an empty lease without an owner needs all keys.
inline constexpr std::uint32_t guarded_leases_level = 10;

/// Shards store this text with a command's result, so changing it needs a new feature level.
inline constexpr std::string_view lease_needs_key = "A lease in a keyspace belongs to one tag or key, which "
                                                    "each request for it must name, as in key={alice}/.";

[[nodiscard]] inline bool is_lease_command(const msg::Command& command) {
  return command.has_grant() || command.has_revoke() || command.has_keep_alive();
}

/// Executes a client's command that grants, renews, revokes or attaches a lease, if its `lease_key` suits the store: the
/// shard `shard` of `shards`, or with 0 shards the one outside keyspaces.
[[nodiscard]] machine_answer execute_lease_use(batch& store, msg::Command& command, const principal_view& who,
                                               std::uint32_t shard, std::uint32_t shards);

/// Refuses a query that has `lease_key` outside keyspaces, or lacks it in one.
[[nodiscard]] status check_lease_query(const msg::LeaseQuery& asked, bool in_keyspace);

/// Whether the query may show the lease. A lease that a split has given to another shard is never shown.
[[nodiscard]] bool selects_lease(const msg::LeaseQuery& asked, const lease_row& lease, const head& h);

/// Write permission for `lease_key`, if this is a lease command that has one. The node that authorizes a keyspace's requests
/// lacks the shard's state, so this replaces the permissions for the attached keys. The shard checks the owner, and for a revocation
/// the keys.
[[nodiscard]] std::optional<std::vector<access_need>> tagged_lease_needs_of(const command_view& command);

}  // namespace quorate::kvs
