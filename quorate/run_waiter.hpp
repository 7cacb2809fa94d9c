// SPDX-License-Identifier: BSD-3-Clause
// The actors to which a workflow's handle delegates a request once its command or query has been executed.
#pragma once

#include "runtime/framework/handles/event_reader.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/expected.hpp>

namespace quorate {

/// Describes the wait for an event of one run.
struct run_wait {
  std::string workflow;
  std::string key;
  shard_selector shard;
  std::uint64_t after = 0;  ///< a position
  std::string_view event_type;
  /// Returns the response for the body of such an event, or nothing to wait for the next.
  std::function<std::optional<caf::expected<caf::message>>(const std::string& body)> convert;
  std::chrono::milliseconds timeout = {};
  std::string timeout_text;
};

/// Both actors respond to a tick_atom, and then end.
[[nodiscard]] caf::actor spawn_responder(caf::actor_system& system, caf::expected<caf::message> response);
[[nodiscard]] caf::actor spawn_run_waiter(const completed_request& done, run_wait wait);

}  // namespace quorate
