// SPDX-License-Identifier: BSD-3-Clause
// The first half of a node's start: everything before its threads and roles run.
#pragma once

#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/recovery/joining.hpp"
#include "runtime/recovery/node_start.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/server/file_budget.hpp"
#include "runtime/server/running_node.hpp"

namespace quorate {

class backup_format;
class etcd_boot;

/// A socket of the etcd port, or one for peers in etcd mode.
struct etcd_listener {
  listening_socket socket;
  bool is_encrypted = false;
  bool serves_methods = true;  ///< false: only probes and metrics
  bool also_plain = false;     ///< beside TLS
  std::string place = {};      ///< "host:port" as bound, or the path of a Unix socket
};

/// The resources and settings that a node's roles start from. Only the etcd module uses the fields about etcd.
struct booted_node {
  cluster_spec spec;  ///< with the settings fixed at bootstrap
  node_spec self;
  wire::Epoch members_at_join;  ///< empty for an initial member
  file_budget files;
  node_storage storage;
  std::shared_ptr<tls_context> tls;  ///< from cluster.tls; null without it
  listening_socket peer_port;
  listening_socket http_port;
  listening_socket etcd_port;  ///< open if the configuration gives the node one
  /// See founded_spec::warning_in. Null once the warning has been logged.
  std::function<std::string(const wire::Epoch&)> config_warning = {};
  /// Set if the member named by --join has yet to tell whether the node has to join.
  std::optional<member_to_ask> join_undecided = std::nullopt;
  std::shared_ptr<etcd_boot> etcd = {};  ///< null outside etcd mode
  start_outcome start = {};
  /// What the ports use, from cluster.tls or etcd's flags. Null without TLS.
  std::shared_ptr<tls_context> peer_tls = {};
  std::shared_ptr<tls_context> client_tls = {};
  std::vector<etcd_listener> etcd_listeners = {};  ///< from etcd's flags
  std::string etcd_addresses = {};                 ///< for the log
  bool serves_etcd = false;
  std::vector<etcd_listener> peer_listeners = {};  ///< in etcd mode, instead of `peer_port`
};

/// Locks the data directory, binds the ports, opens the databases, and joins or restores if requested.
/// It writes nothing until it holds the lock and all ports. Errors: as for `running_node::start`.
[[nodiscard]] status boot_node(booted_node& node, const running_node_setup& setup, const node_hooks& hooks,
                               const node_modules& modules);
/// The same with the etcd module; defined in runtime/standard_node.cpp.
[[nodiscard]] status boot_node(booted_node& node, const running_node_setup& setup, const node_hooks& hooks);

/// Moves the value of `result` into `out`, or returns its failure.
template <class T>
[[nodiscard]] status take_value(std::variant<T, failure> result, T& out) {
  if (auto* failed = std::get_if<failure>(&result))
    return std::move(*failed);
  out = std::get<T>(std::move(result));
  return std::nullopt;
}

/// Lowers a flush threshold by up to a quarter, depending on the node. Replicas write the same bytes at the same time, so with
/// equal thresholds they would all flush at once and no majority would be left undisturbed.
template <class Amount>
[[nodiscard]] Amount staggered(Amount limit, node_id self) {
  return limit / 16 * (16 - self.value % 5);
}

}  // namespace quorate
