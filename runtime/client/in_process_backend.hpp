// SPDX-License-Identifier: BSD-3-Clause
// A backend for nodes that run in this process.
#pragma once

#include "runtime/client/client_session.hpp"

namespace quorate {

/// The C++ client without its network layer: it talks to the `client_service` actors of local nodes directly.
/// A session outlives the restart of a node, so commands in flight are retried under their IDs.
class in_process_backend : public client_session {
public:
  struct options {
    std::string cluster;    ///< the name in the nodes' spec
    std::size_t nodes = 1;  ///< numbered from 0
    client_limits limits = {};
    /// The identity under access control, as a certificate states it, such as "user/alice". Empty: anonymous.
    std::string principal = {};
    std::uint64_t seed = 0;  ///< for reproducible tests; 0 draws a random one
    /// Receives a message when a subscription is interrupted. By default it is dropped.
    std::function<void(const std::string&)> on_warning = {};
    std::string awaited_keyspace = {};  ///< one that is being created: its requests wait until it exists
    std::set<std::string> more_awaited_keyspaces = {};
  };

  /// Spawns one actor in `system`, which should be that of the nodes. Call `close` before `system` is destroyed.
  in_process_backend(caf::actor_system& system, options settings);
  ~in_process_backend() override;

  /// Connects to a node that has started or restarted. `client_service` is
  /// `links->own().find(lasting_role(role_kind::client_service))`, valid once the node_host is constructed.
  /// The backend notices by itself when that actor exits.
  void attach(std::size_t node, const caf::strong_actor_ptr& client_service);

  /// Does not wait.
  void close() final;

private:
  std::atomic<std::uint64_t> attachments_{0};
};

}  // namespace quorate
