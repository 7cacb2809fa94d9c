// SPDX-License-Identifier: BSD-3-Clause
// What etcd mode adds to a node's start.
// Internal header: it may change in any release.
#pragma once

#include "runtime/edges/etcd/options.hpp"
#include "runtime/edges/grpc/grpc_server.hpp"
#include "runtime/etcd_mode/bootstrap.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/server/running_node.hpp"

namespace quorate {

/// Call `load_certificates`, `bind_ports` and `prepare` first, in this order.
class etcd_boot {
public:
  /// As in Go, 0.0.0.0 also takes IPv6 if the machine has it.
  [[nodiscard]] static std::variant<listening_socket, failure> listen_at(const service_url& url,
                                                                         const std::string& purpose);

  explicit etcd_boot(std::shared_ptr<const etcd_mode::settings> settings) : settings_(std::move(settings)) {}

  [[nodiscard]] status load_certificates();
  [[nodiscard]] status bind_ports();
  /// Imports etcd's database if that is due, and adds the first members to `spec`.
  /// Durability: the plan is saved after the imported state, and before the node's first message. So an interrupted
  /// import starts over, and no node bootstraps without the data that it was to import.
  [[nodiscard]] status prepare(const node_storage& storage, cluster_spec& spec, const node_hooks& hooks);

  [[nodiscard]] const etcd_mode::settings& settings() const { return *settings_; }
  [[nodiscard]] bool has_imported() const { return !plan_.snapshot().empty(); }
  /// Null without TLS.
  [[nodiscard]] const std::shared_ptr<tls_context>& peer_tls() const { return peer_tls_; }
  [[nodiscard]] const std::shared_ptr<tls_context>& client_tls() const { return client_tls_; }
  /// See transport_setup::join.
  [[nodiscard]] std::string join_request() const;
  void configure(node_setup& node) const;
  void configure(etcd::options& gateway, grpc_options& port) const;
  /// `refused` gets the failed handshakes. Call it once.
  [[nodiscard]] std::vector<grpc_listener> take_listeners(const tls_context::told& refused);

private:
  struct bound_url {
    service_url url;
    grpc_listener listener;
  };

  [[nodiscard]] status bind_url(const service_url& url, bool serves_methods);
  [[nodiscard]] status plan_and_import(const node_storage& storage, const cluster_spec& spec,
                                       const node_hooks& hooks);
  [[nodiscard]] status check_used_directory(const node_storage& storage) const;
  [[nodiscard]] std::string published_flags() const;

  std::shared_ptr<const etcd_mode::settings> settings_;
  std::shared_ptr<tls_context> peer_tls_;
  std::shared_ptr<tls_context> client_tls_;
  std::vector<bound_url> bound_;
  etcd_mode::Bootstrap plan_;
  bool is_blank_ = false;
};

}  // namespace quorate
