// SPDX-License-Identifier: BSD-3-Clause
// Moves an actor's entities and timers from group 0 into a keyspace.
//
//   administrator        group 0                                   shards of the keyspace
//   MOVE, repeated  -->  refuses the actor's clients, and parks    refuse the actor's clients
//                        its messages; sends its rows, timers  --> store them
//                        and parked messages through the outbox
//                        is done; forwards later messages
//   OPEN  ------------------------------------------------------>  serve the actor
//
// The outbox delivers exactly once and in order, so each row is in one place, and precedes the messages for its key.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// The type of a letter whose body is an effect_wire::Parcel. No message has a slash in its name.
inline constexpr std::string_view parcel_type = "/parcel";

/// Returns nothing if the actor has never been moved from or to this group.
[[nodiscard]] std::optional<effect_wire::Move> read_move(const store_view& rows, std::string_view actor);

/// Executes a Repair with MOVE in group 0, and sends the next rows. Its result has `next` until all have arrived.
/// `seed` is for `post_letter`.
[[nodiscard]] machine_answer move_actor(const effect_wire::Repair& request, machine_state& rows,
                                        std::uint64_t time_ms, std::uint64_t seed);
/// Executes a Repair with OPEN in a shard.
[[nodiscard]] machine_answer open_moved_actor(const effect_wire::Repair& request, machine_state& rows,
                                              const group_location& at);

/// Sends a timer or a message after an actor that has left group 0.
void forward_letter(effect_wire::Letter letter, machine_state& rows, std::uint64_t time_ms,
                    std::uint64_t seed);

/// Stores a parcel's rows and timers. Fails, and changes nothing, if the shard has a row of its own in their place.
[[nodiscard]] machine_answer unpack_parcel(const effect_wire::Letter& letter, machine_state& rows,
                                           const group_location& at, std::uint64_t time_ms);

}  // namespace quorate
