// SPDX-License-Identifier: BSD-3-Clause
// How the log changes a group's wire::ProgramState.
#pragma once

#include "actors/messages.pb.h"
#include "actors/suspension_limits.hpp"
#include "runtime/messages/program_messages.hpp"

#include <span>

namespace quorate {

/// The feature level from which members announce their programs.
inline constexpr std::uint32_t programs_level = 9;
inline constexpr std::size_t suspensions_max = 256;  ///< of a group; the oldest ends first
/// Of one message type. They refuse nothing, and are only examples for the operator.
inline constexpr std::size_t probed_suspensions_max = 3;
inline constexpr std::size_t disputes_max = 16;

// These return the new state, which is the same object if nothing has changed.

/// Executes a wire::ProgramCommand. Invalid ones change nothing.
[[nodiscard]] shared_programs after_program_command(const shared_programs& programs, std::string_view body,
                                                    const wire::Epoch& record);
/// Counts the members of a new epoch. \pre `programs` is not null
[[nodiscard]] shared_programs in_epoch(const shared_programs& programs, const wire::Epoch& record);
/// \pre `programs` is not null
[[nodiscard]] shared_programs with_suspensions(const shared_programs& programs,
                                               std::span<const wire::HandlerCall> crashed,
                                               std::uint32_t level);

/// Returns null if the node has announced nothing.
[[nodiscard]] const wire::ProgramAnnouncement* announcement_of(const wire::ProgramState& programs,
                                                               node_id node);
/// Whether a call has crashed this member and spared the majority.
[[nodiscard]] bool has_crashed_alone(const wire::ProgramState& programs, node_id node);
[[nodiscard]] bool is_same_type(const wire::HandlerCall& a, const wire::HandlerCall& b);
/// Whether they also have the same key and scope.
[[nodiscard]] bool is_same_call(const wire::HandlerCall& a, const wire::HandlerCall& b);

}  // namespace quorate
