// SPDX-License-Identifier: BSD-3-Clause
// The settings of the etcd gateway.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/ports/gateway/request_admission.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace quorate::etcd {

/// The release of etcd whose behaviour is reproduced. Clients enable features by it.
inline constexpr std::string_view server_version = "3.5.30";
inline constexpr std::string_view cluster_version = "3.5.0";

/// The edge ID in the tokens of the gateway's requests and streams.
inline constexpr edge_id gateway_edge{251};
inline constexpr std::uint32_t feature_level_min = 5;
inline constexpr std::size_t request_bytes_max = 1536 * 1024;

struct options {
  bool tls = false;           ///< whether advertised client URLs begin with https
  bool metrics_open = false;  ///< /metrics needs no user
  request_limits limits = {};
  duration request_timeout = std::chrono::seconds{5};    ///< for a call without a deadline
  duration suspect_timeout = std::chrono::seconds{1};    ///< without a majority, until `hasleader` fails
  duration progress_interval = std::chrono::seconds{5};  ///< of idle watchers with `progress_notify`
  duration slow_request = std::chrono::milliseconds{250};
  std::size_t watchers_max = 100'000;
  double trace_ratio = 0;  ///< of the calls without a `traceparent`

  // The rest is for etcd mode (docs/operations/etcd.md#etcd-mode).
  bool is_etcd_mode = false;
  bool serves_json = true;
  bool has_encrypted_peers = false;
  std::string own_flags = {};        ///< a serialized wire::EtcdMember
  unsigned bcrypt_cost = 0;          ///< 0: passwords are hashed with Argon2id
  duration kept_time = {};           ///< of the history; 0: no limit
  std::uint64_t kept_revisions = 0;  ///< 0: no limit
  std::function<void()> on_removed =
      {};  ///< called once on the server's thread, when the node has left its cluster
};

}  // namespace quorate::etcd
