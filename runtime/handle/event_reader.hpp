// SPDX-License-Identifier: BSD-3-Clause
// The actor that passes the events of a replicated actor to a subscriber or a worker.
// Internal header: it may change in any release.
#pragma once

#include "runtime/client/backend.hpp"
#include "runtime/effects/effects.pb.h"

#include <caf/actor.hpp>
#include <caf/message.hpp>

namespace quorate {

struct event_reader_setup {
  struct group {
    shard_selector shard;
    std::uint64_t after = 0;  ///< a subscription begins with the next position
  };

  std::shared_ptr<backend> connection;
  std::vector<group> groups;
  std::string actor;
  std::string type;
  caf::actor receiver;
  /// Returns the request for an event of this actor and type; an empty one if the event cannot be decoded.
  std::function<caf::message(const effect_wire::Event&, std::uint32_t shard, std::uint64_t epoch)>
      make_request;
  caf::message (*make_end)(caf::actor_id subscription, const failure&) = nullptr;
  std::string consumer = {};  ///< empty for a subscription, which stores nothing
  std::uint64_t holder = 0;   ///< random
};

/// Returns a Consume that only names the consumer.
[[nodiscard]] effect_wire::Request consumer_request(const std::string& actor, const std::string& consumer);
[[nodiscard]] failure worker_forbidden(const std::string& actor);

/// Spawns an actor that has one request at the receiver per group, and sends the group's next event after the response.
/// As a consumer it does so only while it holds the group's lease, which it renews only while there are events: an idle
/// shard can sleep. The actor ends with the receiver, the connection, or an exit message.
[[nodiscard]] caf::actor spawn_event_reader(caf::actor_system& system, event_reader_setup setup);

}  // namespace quorate
