// SPDX-License-Identifier: BSD-3-Clause
// Decides in which group an actor runs, so that it has one instance.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Returns the keyspace in which clients find the actor; nothing if its class names none. `rows` are group 0's.
[[nodiscard]] std::optional<std::string> home_of(const replicated_actor& actor, const store_view& rows);

/// The error message for a request that has reached another group than the one that its actor is bound to.
[[nodiscard]] std::string where_to_reach(const std::string& actor, const std::string& keyspace,
                                         const std::string& kind = "actor");

/// Whether the class itself belongs to another group than that keyspace's.
[[nodiscard]] inline bool is_elsewhere(const replicated_actor& actor, std::string_view keyspace) {
  return !actor.is_in_every_keyspace && (actor.keyspace ? *actor.keyspace != keyspace : !keyspace.empty());
}

/// Returns the response for a client's message that has reached another group than its actor's; nothing if it may run
/// here. A query passes `level_for_queries`.
[[nodiscard]] std::optional<machine_answer> check_placement(const replicated_actor& actor,
                                                            const group_location& at, const store_view& rows,
                                                            std::uint32_t level);

/// A query does not know its group's feature level, but it sees the row that `note_level` writes.
[[nodiscard]] std::uint32_t level_for_queries(const store_view& rows);
void note_level(machine_state& rows);

/// Whether the group has rows or timers of the actor.
[[nodiscard]] bool has_actor_data(const store_view& rows, const std::string& actor);

/// Fails if the program gives an actor a keyspace while group 0, which has `rows`, holds its data.
[[nodiscard]] status check_new_keyspaces(std::span<const replicated_actor> actors, const store_view& rows);

}  // namespace quorate
