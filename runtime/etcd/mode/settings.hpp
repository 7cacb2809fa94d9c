// SPDX-License-Identifier: BSD-3-Clause
// What etcd's flags ask of a node.
#pragma once

#include "runtime/base/log/logging.hpp"
#include "runtime/base/sockets/host_filter.hpp"
#include "runtime/base/sockets/service_url.hpp"
#include "runtime/base/tls/etcd_tls.hpp"
#include "runtime/etcd/mode/flag_values.hpp"

namespace quorate::etcd_mode {

struct settings {
  std::string name;            ///< the node's
  std::string published_name;  ///< --name, for the member list
  std::string data_dir;
  std::string wal_dir;                      ///< etcd's; empty: member/wal
  service_url peer_listener;                ///< the one that is advertised by default
  std::vector<service_url> peer_listeners;  ///< without Unix sockets
  std::vector<service_url> client_listeners;
  std::vector<service_url> metrics_listeners;
  std::vector<service_url> client_urls;  ///< advertised; not empty
  std::optional<tls_files> client_tls;
  std::optional<tls_files> peer_tls;  ///< also beside http listeners, to dial https peers

  // These count only until the node belongs to a cluster; see bootstrap.hpp.
  std::string initial_peer_urls;  ///< empty: not given
  std::string initial_cluster;    ///< empty: not given
  std::string token;
  std::string bootstrap_refusal;  ///< why these flags cannot start a member without data; empty: they can
  bool joins = false;
  bool forces_new_cluster = false;

  std::uint64_t quota_bytes = 0;  ///< 0: none
  std::uint64_t request_bytes_max = 0;
  std::uint32_t txn_ops_max = 0;
  std::size_t streams_max = 0;
  duration kept_time{};  ///< see etcd::auto_compaction
  std::uint64_t kept_revisions = 0;
  std::chrono::seconds token_lifetime{};
  bool has_jwt = false;  ///< the lifetime counts from the login
  unsigned bcrypt_cost = 0;
  bool serves_json = true;
  host_filter hosts;  ///< for the JSON gateway

  log_level level = log_level::info;
  log_target log;
  bool logs_to_stdout = false;
  std::vector<std::string> warnings;

  /// Whether every client from another machine needs a certificate.
  [[nodiscard]] bool requires_certificates() const;
};

/// Whether a member can have this name: that of a host, or any other of up to 253 letters, digits and "-_.:@".
[[nodiscard]] bool is_member_name(std::string_view name);
/// etcd accepts any name. This writes each other byte as "_" and its number.
[[nodiscard]] std::string node_name_of(std::string_view name);

/// Throws `bad_setting`.
[[nodiscard]] settings settings_of(const flag_values& flags);

/// The used flags with the values that are in effect, as YAML that --config-file accepts.
[[nodiscard]] std::string describe(const flag_values& flags, const settings& resolved);

}  // namespace quorate::etcd_mode
