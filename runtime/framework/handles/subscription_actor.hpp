// SPDX-License-Identifier: BSD-3-Clause
// The actor that turns an event stream into messages for a subscriber.
#pragma once

#include "runtime/client/backend.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/actor.hpp>

namespace quorate {

struct subscription_setup {
  std::shared_ptr<backend> connection;
  service_id service = 0;
  std::uint64_t from = 0;
  caf::actor subscriber;
  /// Converts the next rows. An empty message is not sent, and a failure ends the subscription.
  std::function<message_or_failure(caf::actor_id subscription, const std::vector<feed_row>&)> decode;
  /// Returns the last message for the subscriber.
  caf::message (*make_end)(caf::actor_id subscription, const failure&) = nullptr;
};

/// Spawns an actor that sends each message as a request, and the next one after the response. Rows are
/// acknowledged only then, so a slow subscriber pauses the stream at the node. The actor ends with the stream, with
/// the subscriber, or on an exit message.
[[nodiscard]] caf::actor spawn_subscription(caf::actor_system& system, subscription_setup setup);

}  // namespace quorate
