// SPDX-License-Identifier: BSD-3-Clause
// The sockets and certificates that etcd's flags ask for.
// Internal header: it may change in any release.
#pragma once

#include "runtime/edges/grpc/grpc_server.hpp"
#include "runtime/etcd_mode/settings.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// Also creates those of --auto-tls and --peer-auto-tls.
[[nodiscard]] status load_etcd_certificates(booted_node& node, const etcd_mode::settings& wanted);
[[nodiscard]] status bind_etcd_ports(booted_node& node, const etcd_mode::settings& wanted);
/// Returns copies of the sockets for etcd's clients, with their TLS. `refused` takes an address and a cause.
[[nodiscard]] std::vector<grpc_listener>
share_etcd_listeners(const booted_node& node,
                     const std::function<void(const std::string&, const std::string&)>& refused);

/// Which of a node's certificates anybody can get to see. Etcd's flags may name files for a port that has no TLS.
struct shown_certificates {
  bool to_peers = true;
  bool to_clients = true;
  bool are_shared = true;  ///< one certificate serves both
};
/// \pre the ports are bound, and not yet in use
[[nodiscard]] shown_certificates certificates_shown(const booted_node& node);

}  // namespace quorate
