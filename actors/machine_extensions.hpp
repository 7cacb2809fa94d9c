// SPDX-License-Identifier: BSD-3-Clause
// Optional functions of a state machine that has event streams or a clock.
#pragma once

#include "actors/event_window.hpp"
#include "actors/state_machine.hpp"

#include <optional>
#include <string>

namespace quorate {

/// A second base class for a state machine. Its functions are called from any thread.
class machine_extensions {
public:
  virtual ~machine_extensions() = default;

  /// The extensions of `machine`, or the defaults if it has none.
  [[nodiscard]] static const machine_extensions& of(const state_machine& machine) {
    static const machine_extensions defaults;
    const auto* own = dynamic_cast<const machine_extensions*>(&machine);
    return own != nullptr ? *own : defaults;
  }

  /// The retained events of a service. Without a window, streams detect gaps from the rows alone.
  [[nodiscard]] virtual std::optional<event_window> retained_events(service_id /*service*/,
                                                                    const store_view& /*state*/) const {
    return std::nullopt;
  }

  /// Whether the machine has replicated actors, whose timers and messages its replica must carry out.
  [[nodiscard]] virtual bool runs_actors() const { return false; }
  /// Whether the command is for them, and so needs command::time_ms.
  [[nodiscard]] virtual bool needs_time(const command_view& /*command*/) const { return false; }
  /// If the command's body has a trace context or a fence, in which a retry may differ: the body without them, or with only the
  /// part that a group of this feature level, below 10, knows.
  [[nodiscard]] virtual std::optional<std::string> without_trace(const command_view& /*command*/,
                                                                 std::uint32_t /*level*/) const {
    return std::nullopt;
  }

  /// Whether the machine consists of Quorate's own code only, which a change of the program does not affect.
  [[nodiscard]] virtual bool is_built_in() const { return false; }

  /// Whether the command's result may depend on user code.
  [[nodiscard]] virtual bool calls_user_code(const command_view& /*command*/) const { return !is_built_in(); }

  /// Whether the command is certain to touch only a few rows, and runs no user code. A few such commands are executed on
  /// the event loop, which saves two thread switches. Results must not depend on this.
  [[nodiscard]] virtual bool is_quick(const command_view& /*command*/) const { return false; }

  /// Returns nothing for a query of built-in code. Any other query may take arbitrarily long, and runs on a thread of its
  /// own. The result then names its type: the queries of one type get only a share of these threads.
  [[nodiscard]] virtual std::optional<std::string> user_query_type(std::string_view /*request*/) const {
    return is_built_in() ? std::nullopt : std::optional{std::string{}};
  }

  /// Whether a service has rows to convert at this feature level and needs a command to begin. Its clock then
  /// counts as `unfinished`, so that an idle cluster converts them too.
  [[nodiscard]] virtual bool awaits_conversion(service_id /*service*/, const store_view& /*state*/,
                                               std::uint32_t /*level*/) const {
    return false;
  }

  /// Whether any call of the view may throw during this query, after which the query is run again. The
  /// machine must let the exception pass, and leave its cache (see cached_view) valid.
  [[nodiscard]] virtual bool may_interrupt_query(std::string_view /*request*/) const { return false; }

  /// The horizon of a service's clock, in ms: new deadlines are counted from it, the next command cannot move the clock past it,
  /// and it never decreases. Without a horizon, the clock loses the time that its commands take to commit.
  [[nodiscard]] virtual std::optional<std::uint64_t> clock_horizon(service_id /*service*/,
                                                                   const store_view& /*state*/) const {
    return std::nullopt;
  }

  /// Replaces state_machine::move_clock for a clock with a horizon. The command also asks for the horizon to lie `lead_ms`
  /// ahead of the moved clock. \pre `from.ms + ms` does not exceed the horizon
  [[nodiscard]] virtual std::string move_clock_and_horizon(const machine_clock& /*from*/,
                                                           std::uint64_t /*ms*/, std::uint64_t /*lead_ms*/,
                                                           node_id /*by*/) const {
    return {};
  }

  /// The clock value at which the machine next needs to run. If that is far off, a shard lets the clock rest, and sleeps.
  /// Nothing if the clock must not rest at this feature level. A machine that returns a value implements `skip_clock`.
  [[nodiscard]] virtual std::optional<std::uint64_t>
  next_deadline(service_id /*service*/, const store_view& /*state*/, std::uint32_t /*level*/) const {
    return std::nullopt;
  }

  /// The command that moves the clock forward to `to_ms`, regardless of its horizon, and lets it rest until `rest_until_ms`,
  /// or run if that is 0. It must have no effect unless the clock still has the version of `from`. Any other
  /// command that changes the version or moves the clock ends the rest.
  [[nodiscard]] virtual std::string skip_clock(const machine_clock& /*from*/, std::uint64_t /*to_ms*/,
                                               std::uint64_t /*rest_until_ms*/, node_id /*by*/) const {
    return {};
  }
};

}  // namespace quorate
