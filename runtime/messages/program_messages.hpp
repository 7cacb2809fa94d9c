// SPDX-License-Identifier: BSD-3-Clause
// What operators learn of a group's programs and handlers, and what they can ask for.
#pragma once

#include "actors/crash_notes.hpp"
#include "actors/traffic.hpp"
#include "runtime/messages/programs.pb.h"

#include <chrono>

namespace quorate {

template <>
inline constexpr role_kind destination_of<wire::ResultExchange> = role_kind::replica;

/// Null until a member has announced its program.
using shared_programs = std::shared_ptr<const wire::ProgramState>;

/// Whether a majority must agree on the result of each batch before anyone applies it. That holds while the members' programs
/// differ, while a dispute is listed, and if a member asks for it.
[[nodiscard]] bool agrees_on_results(const wire::ProgramState& programs);
[[nodiscard]] bool programs_differ(const wire::ProgramState& programs);
/// From this feature level on, results wait for a confirmation, and suspensions have a scope.
inline constexpr std::uint32_t confirmation_level = 10;
/// Whether responses and linearizable reads wait until a majority has the same state, which holds unless all members have opted
/// out. A majority may then refuse a call. `programs` may be null.
[[nodiscard]] bool shows_only_confirmed(const wire::ProgramState* programs, std::uint32_t level);
/// Whether there is anything for an administrator to resume.
[[nodiscard]] bool lists_faults(const wire::ProgramState& programs);

/// A part of replica_stats.
struct program_status {
  shared_programs state;                ///< not null
  std::chrono::seconds waited{};        ///< for the result of the next batch; 0 below 2 s
  std::vector<node_id> waits_for = {};  ///< silent members without which that result needs an administrator
  std::optional<noted_call> slow_call = {};
  std::chrono::seconds slow_for{};
  /// Set while the members' states differ, and it is unknown which one holds: the members that an administrator can name.
  std::optional<std::vector<node_id>> winners = {};
  /// A call that has crashed a probe of this node's program, although the group's program has executed it.
  std::optional<wire::HandlerCall> failed_sample = {};
};

/// Any thread -> replica: an administrator's request. It bypasses the log, which may be stuck. There is no response.
struct program_request {
  static constexpr std::string_view name = "program_request";
  enum class kind : std::uint8_t {
    abort,   ///< count a command or query that hangs as crashed, and end the node
    force,   ///< let a majority decide on the waiting batches
    resume,  ///< end the suspensions, and clear the disputes and the members' crashes
    winner,  ///< in an undecided dispute, the state of `node` holds
  };
  kind what = kind::resume;
  std::string node = {};
};
QUORATE_LOCAL_MESSAGE(program_request, replica)

}  // namespace quorate
