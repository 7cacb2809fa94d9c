// SPDX-License-Identifier: BSD-3-Clause
// The type-erased definition of a pool, which quorate::make_pool builds and a node runs.
#pragma once

#include "actors/crash_notes.hpp"
#include "runtime/framework/pools/instances/delivered_calls.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"

#include <caf/actor.hpp>
#include <caf/message.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>

namespace quorate {

class backend;

/// What the instances of one pool on one node share.
/// Invariant: after `node_stop` it keeps no running actor alive, because a context may outlive the actor system.
struct pool_resources {
  std::string pool;
  std::string node;
  caf::actor_system* system = nullptr;
  std::string keyspace;    ///< see handle_options
  std::uint64_t seed = 0;  ///< of the handles; 0: a random one
  /// Opens a session with the node, as the pool's user.
  std::function<std::shared_ptr<backend>()> connect;
  /// On the clock of leases and deadlines, all of which have passed once the node has stopped. Thread-safe.
  std::function<time_point()> now;
  std::shared_ptr<crash_notes> crashes;  ///< may be null
  std::function<bool()> has_fences;      ///< see supervisor_setup

  std::once_flag connected;
  std::shared_ptr<void> access;  ///< made by the first instance_context::cluster
  std::stop_source node_stop;    ///< requested by the supervisor when the node has stopped
};

/// What an instance shares with its supervisor.
struct instance_state {
  std::shared_ptr<pool_resources> shared;
  std::uint32_t index = 0;
  std::uint64_t token = 0;
  std::atomic<bool> is_wanted = true;
  std::function<bool()> has_lease;   ///< thread-safe
  std::function<void()> on_started;  ///< likewise
  caf::local_actor* self = nullptr;  ///< set and used only by the instance
  std::uint64_t handled_call = 0;    ///< likewise; a response promise takes the ID out of the current message
  std::string key;                   ///< of a virtual actor
  delivered_calls calls;
  std::string fence;  ///< an encoded fence_header; empty in a pool
  std::once_flag connected;
  std::shared_ptr<void> access;  ///< with a fence, in place of that of `shared`

  /// Names the call of the instance's function for a query_guard.
  [[nodiscard]] guarded_call activation() const { return {shared->pool, "(start)", key, 0, false}; }
  [[nodiscard]] bool is_valid() const { return is_wanted && has_lease(); }
  [[nodiscard]] std::string current_user() const;
  [[nodiscard]] std::string current_traceparent();
  [[nodiscard]] std::string current_tracestate();
  /// The ID of the call that is being handled, or 0.
  [[nodiscard]] std::uint64_t current_call() const;
};

struct pool_definition : pool_interface {
  /// Both functions throw what the user's `inspect` throws.
  struct codec {
    /// Returns an empty message if the call is malformed, or its key is not the message's.
    caf::message (*decode)(const actor_envelope& call) = nullptr;
    /// Returns nothing if the response has another type.
    std::optional<std::string> (*encode)(const caf::message& response) = nullptr;
  };

  std::vector<codec> codecs = {};  ///< in the order of `messages.handlers`
  std::function<caf::actor(caf::actor_system&, const std::shared_ptr<instance_state>&, bool detached)> spawn =
      {};
  /// Returns precondition_failed for a rejection, and unknown_outcome for any other error.
  failure (*read_error)(const caf::error&) = nullptr;
};

/// The pools of a program. Null stands for none.
using shared_pools = std::shared_ptr<const std::vector<pool_definition>>;

[[nodiscard]] std::vector<pool_interface> interfaces_of(const shared_pools& pools);

}  // namespace quorate
