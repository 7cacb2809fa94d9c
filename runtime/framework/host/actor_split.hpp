// SPDX-License-Identifier: BSD-3-Clause
// Divides the rows of replicated actors when their keyspace gets more shards; see actors/shard_aware.hpp.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Fails with precondition_failed, and names the data that the rules of `actors` cannot divide.
[[nodiscard]] status check_actor_rows(std::span<const replicated_actor> actors, const store_view& rows);

/// Fails while a worker that does not state the number of shards holds a lease. Leases run out by the group's time, which
/// stands still while the group is idle.
[[nodiscard]] status check_workers_for_split(const store_view& rows);

/// Like `check_actor_rows`, with the rules that `rows` has enabled. Unless it fails, the shard is then prepared for a split.
[[nodiscard]] status prepare_actor_rows(machine_state& rows);
[[nodiscard]] bool are_actor_rows_prepared(const store_view& rows);
/// Does nothing unless the shard is prepared.
void unprepare_actor_rows(machine_state& rows);
/// Fails with overloaded if a handler's `writes` would give a prepared shard data that it cannot divide.
[[nodiscard]] status check_prepared_writes(const store_view& rows, const store_batch& writes);

/// Makes a copy of an earlier shard's rows those of the shard `at`, by the enabled rules if that shard was prepared, and
/// otherwise by those of `actors`. It stores them, so that no replica needs its own program to recognize a foreign row.
/// The shard keeps all marks, consumers and letters of the outbox.
void inherit_actor_rows(std::span<const replicated_actor> actors, const group_location& at,
                        machine_state& rows, std::uint32_t earlier_shards);

/// Returns a function from a row of the actor to the key of the messages that use it, by the enabled rules.
[[nodiscard]] std::function<std::optional<std::string>(std::string_view)>
routing_keys_of_rows(const store_view& rows, const std::string& actor);
/// Returns the name of one of the actor's own maps or values for whose rows that function returns nothing.
[[nodiscard]] std::optional<std::string> collection_without_keys(const store_view& rows,
                                                                 const std::string& actor);
/// Returns the names of the actor's own maps and values that have rows, up to a limit.
[[nodiscard]] std::vector<std::string> own_collections(const store_view& rows, const std::string& actor);

[[nodiscard]] bool has_unpruned_actor_rows(const store_view& rows);
/// Examines the next rows, and erases the foreign ones. Of a foreign event, it keeps the position and the time.
/// Invariant: no foreign row is written behind the place that pruning has reached.
void prune_actor_rows(const group_location& at, machine_state& rows);

/// Returns the value of handler_call::is_foreign for an actor that has foreign rows.
[[nodiscard]] std::function<bool(std::string_view)>
foreign_row_test(std::uint32_t shard, std::uint32_t shards, const store_view& rows);

}  // namespace quorate
