// SPDX-License-Identifier: BSD-3-Clause
// The steps of a node's start that depend on how the node is configured and finds its peers.
#pragma once

#include "runtime/server/node_boot.hpp"

namespace quorate {

class history_watch;
class node_access;
class starting_ports;
struct founded_spec;
struct node_setup;
struct transport_setup;

/// A way to start a node: from a config file (`native_start`), or from a module's settings. An object serves one
/// `running_node`, which calls the functions in the order of their declarations, on the starting thread unless noted.
/// The calls up to `prepare_directory` are repeated if that step has the directory changed.
class start_mode {
public:
  struct properties {
    std::string_view name;               ///< the field `mode` of GET /cluster
    bool shares_directory = false;       ///< a new data directory may contain another program's files
    bool knows_node_id = true;           ///< before `prepare_directory`
    bool requires_certificates = false;  ///< of clients, in the TLS handshake
  };

  /// Which of the node's certificates its ports present. Settings may name files for a port that has no TLS.
  struct shown_certificates {
    bool to_peers = true;
    bool to_clients = true;
    bool are_shared = true;  ///< one certificate serves both
  };

  struct directory_context {
    const running_node_setup& setup;
    const known_names& known;
    const node_hooks& hooks;
    starting_ports& ports;
    const backup_format* other_format;  ///< may be null
  };

  /// These stay usable until `stop`. The functions may be called once the first peer connects.
  struct peer_context {
    node_access& access;
    history_watch& history;
    std::function<bool()> is_founded;
    std::function<void(cluster_wish)> propose;  ///< does not wait for the result
  };

  virtual ~start_mode() = default;

  [[nodiscard]] virtual properties describe() const = 0;

  /// Sets the node's TLS contexts.
  [[nodiscard]] virtual status load_certificates(booted_node& node) = 0;
  /// Binds the ports for peers and for HTTP. It may correct `addresses`, a copy of `node.self`, for all ports.
  [[nodiscard]] virtual status bind_ports(booted_node& node, node_spec& addresses, node_logger& log) = 0;
  /// Brings the open databases to where the roles can start, for example by a join, a restore or an import.
  [[nodiscard]] virtual status prepare_directory(booted_node& node, const directory_context& context) = 0;
  /// The last check before the node takes on the settings that were fixed at bootstrap.
  [[nodiscard]] virtual status accept_bootstrap(booted_node& node, const founded_spec& founded) = 0;
  /// Warns of ports that are open to other hosts without protection.
  virtual void log_exposure(const running_node_setup& /*setup*/, node_logger& /*log*/) const {}

  virtual void configure_access(node_access& /*access*/) const {}
  /// Sets how peers are dialled and which ones are admitted.
  virtual void guard_peers(transport_setup& network, const booted_node& node, peer_context context) = 0;
  virtual void configure_roles(node_setup& /*roles*/) const {}
  [[nodiscard]] virtual shown_certificates certificates_shown(const booted_node& /*node*/) const {
    return {};
  }
  /// Hands the sockets for peers to the transport, which is about to start.
  virtual void accept_peers(transport& network, booted_node& node) = 0;

  /// Takes each new epoch, on a role's thread.
  virtual void set_members(const wire::Epoch& /*record*/) {}
  /// Ends the calls of `peer_context::propose`. It may be called after any step.
  virtual void stop() {}
};

/// The start from a config file, in which the node asks its peers over HTTP whether it is to bootstrap, join or restore.
[[nodiscard]] std::unique_ptr<start_mode> native_start();

/// False for a node with a single address in --join. It is about to follow another, so a recovery must not wait for it.
[[nodiscard]] bool may_run_own_history(const running_node_setup& setup);

}  // namespace quorate
