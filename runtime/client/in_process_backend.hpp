// SPDX-License-Identifier: BSD-3-Clause
// A backend for nodes that run in this process.
#pragma once

#include "runtime/client/client_session.hpp"

#include <memory>
#include <mutex>
#include <optional>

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
    /// The event loop of a single node. Calls of pools then get a second session there, which saves each two thread switches.
    caf::execution_unit* pool_loop = nullptr;
  };

  /// Spawns one actor in `system`, which should be that of the nodes. Call `close` before `system` is destroyed.
  in_process_backend(caf::actor_system& system, options settings);
  ~in_process_backend() override;

  /// Connects to a node that has started or restarted. `client_service` is
  /// `links->own().find(lasting_role(role_kind::client_service))`, valid once the node_host is constructed.
  /// The backend notices by itself when that actor exits.
  void attach(std::size_t node, const caf::strong_actor_ptr& client_service);

  using client_session::submit;
  /// \pre either all requests are calls of pools, or none
  void submit(std::vector<request> requests) override;

  /// Does not wait.
  void close() final;

private:
  in_process_backend(caf::actor_system& system, options settings, caf::execution_unit* loop);
  /// Returns null if there is none, and none can be opened.
  [[nodiscard]] in_process_backend* pool_session();

  caf::actor_system& system_;
  std::mutex mutex_;                      ///< guards the next three
  std::optional<options> pool_settings_;  ///< set while that session may still be opened
  caf::strong_actor_ptr service_;         ///< likewise
  std::unique_ptr<in_process_backend> pool_session_;
  std::atomic<std::uint64_t> attachments_{0};
};

}  // namespace quorate
