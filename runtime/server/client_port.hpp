// SPDX-License-Identifier: BSD-3-Clause
// A server for clients that a module adds to a node.
#pragma once

#include "runtime/server/node_boot.hpp"
#include "runtime/server/node_monitor.hpp"

namespace quorate {

class node_access;

/// One client protocol beside HTTP and the native one. An object serves one `running_node`, which calls the functions up
/// to `start` in the order of their declarations. `check` and `bind` are repeated if the start changes the directory.
class client_port {
public:
  /// The references outlive the port.
  struct services {
    const booted_node& node;
    const node_hooks& hooks;
    data_backend& data;
    admin_backend& admin;
    monitor_backend& monitor;
    node_access& access;
    std::uint64_t connections_max;
  };

  virtual ~client_port() = default;

  /// The top byte of the port's request tokens.
  [[nodiscard]] virtual edge_id edge() const = 0;

  /// Refuses settings that the port cannot serve, before the node touches its directory.
  [[nodiscard]] virtual status check(const booted_node& node) const = 0;
  [[nodiscard]] virtual status bind(booted_node& node, const node_spec& addresses) = 0;
  /// Gives clients a retryable error for as long as the result lives, which is at most until `connect`. Returns null if it
  /// cannot. Called on another thread, and only during a slow start.
  [[nodiscard]] virtual std::shared_ptr<void> refuse_clients(const booted_node& node,
                                                             std::uint64_t connections_max) const = 0;
  /// Creates the server, without accepting clients yet. The result is valid for as long as the port lives.
  [[nodiscard]] virtual port_figures connect(const services& node) = 0;
  /// The server's threads run inside `guard`, which ends the node if storage fails.
  [[nodiscard]] virtual status start(booted_node& node,
                                     std::function<void(const std::function<void()>&)> guard) = 0;

  /// These take what the node sends to `edge`, on any thread. \pre `start` was called
  virtual void answer(std::vector<client_reply> replies) = 0;
  virtual void feed(std::vector<feed_part> parts) = 0;

  /// Completes the requests in flight and closes the sockets. It may be called after any step.
  virtual void stop() = 0;
};

}  // namespace quorate
