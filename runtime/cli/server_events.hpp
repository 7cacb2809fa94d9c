// SPDX-License-Identifier: BSD-3-Clause
// Follows a stream of server-sent events from node to node.
#pragma once

#include "runtime/cli/requests/endpoints.hpp"

#include <functional>
#include <string>

namespace quorate::cli {

/// Calls `on_event` with the data of each complete event, and with an empty string for a heartbeat. After a
/// node fails or gives up, the stream resumes at another node behind `last_id`, which the handler may change;
/// events without an ID are then repeated. `on_connect` precedes each attempt to connect. Ends only by an
/// exception: `refused` if no node can continue the stream.
void follow_events(endpoints& from, const std::string& target, const std::function<void()>& on_connect,
                   const std::function<void(const std::string& data, std::string& last_id)>& on_event,
                   std::string last_id = {});

}  // namespace quorate::cli
