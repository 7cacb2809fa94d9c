// SPDX-License-Identifier: BSD-3-Clause
// The sockets and certificates that etcd's flags ask for.
#pragma once

#include "runtime/etcd/grpc/grpc_server.hpp"
#include "runtime/etcd/mode/settings.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// Also creates those of --auto-tls and --peer-auto-tls.
[[nodiscard]] status load_etcd_certificates(booted_node& node, const etcd_mode::settings& wanted);
/// Fails if a start would, because two of its listeners need the same port. Binds nothing, and looks up no name.
[[nodiscard]] status check_ports(const etcd_mode::settings& wanted, const node_spec& self);
[[nodiscard]] status bind_peer_and_http_ports(booted_node& node, const etcd_mode::settings& wanted);
/// Also binds the URLs for metrics.
[[nodiscard]] status bind_client_urls(booted_node& node, const etcd_mode::settings& wanted);
/// Returns copies of the sockets for etcd's clients, with their TLS. `refused` takes an address and a cause.
[[nodiscard]] std::vector<grpc_listener>
share_etcd_listeners(const booted_node& node,
                     const std::function<void(const std::string&, const std::string&)>& refused);

}  // namespace quorate
