// SPDX-License-Identifier: BSD-3-Clause
// The actor that passes the events of a replicated actor to a subscriber or a worker.
#pragma once

#include "runtime/client/backend.hpp"
#include "runtime/framework/effects/effects.pb.h"

#include <caf/actor.hpp>
#include <caf/message.hpp>

namespace quorate {

struct event_reader_setup {
  struct group {
    shard_selector shard;  ///< without a count, a reader of an entity looks up the shard of its key instead
    std::uint64_t after = 0;  ///< a subscription or a new consumer begins with the next position
  };

  std::shared_ptr<backend> connection;
  std::vector<group> groups;
  std::string actor;
  std::vector<std::string> types;
  caf::actor receiver;
  /// Returns the request for an event of this actor and these types; an empty one if the event cannot be decoded.
  std::function<caf::message(const effect_wire::Event&, std::uint32_t shard, std::uint64_t epoch)>
      make_request;
  caf::message (*make_end)(caf::actor_id subscription, const failure&) = nullptr;
  std::string consumer = {};                        ///< empty for a subscription, which stores nothing
  std::uint64_t holder = 0;                         ///< random
  std::optional<effect_wire::Address> entity = {};  ///< only the events with its key, or like it without one
  // See consumer_options.
  bool start_at_newest = false;
  std::size_t concurrency = 1;
  duration handler_timeout = std::chrono::minutes{5};
  std::uint32_t attempts_max = 0;
  /// Instead of `groups`: the worker looks up the shards itself.
  std::optional<std::string> keyspace_to_find = {};
  status refusal = {};  ///< the reader only reports this as its end
  /// The subscriber has one group and has chosen its `after`, which need not be the position of an event.
  bool starts_anywhere = false;
  bool starts_at_oldest = false;  ///< events that were erased before its first one are no gap
  /// Whether the receiver has passed on the error of a request that did not run. Its job then uses no attempt.
  bool (*is_not_executed)(const caf::error&) = [](const caf::error&) { return false; };
  std::uint64_t wait = 0;     ///< see effect_wire::StreamPosition
  bool knows_queues = false;  ///< see Consume.knows_queues
};

/// Selects a shard of a keyspace of actors, or else all of them; group 0 if the name is empty. `shards` is the count
/// that `shard` refers to.
[[nodiscard]] shard_selector actor_shard(const std::string& keyspace, std::optional<std::uint32_t> shard,
                                         std::size_t shards = 0);
/// Returns a Consume that only names the consumer and its types.
[[nodiscard]] effect_wire::Request consumer_request(const std::string& actor, const std::string& consumer,
                                                    const std::vector<std::string>& types = {});
[[nodiscard]] failure worker_forbidden(const std::string& actor);
/// Fails if the worker's options need a higher feature level than that of the group which has sent `grant`.
[[nodiscard]] status check_worker_level(const event_reader_setup& setup, const effect_wire::Grant& grant);

/// Spawns an actor that has up to `concurrency` requests at the receiver per group.
/// As a consumer it does so only while it holds the group's lease; see worker_leases.
/// The actor ends with the receiver, the connection, or an exit message.
[[nodiscard]] caf::actor spawn_event_reader(caf::actor_system& system, event_reader_setup setup);

}  // namespace quorate
