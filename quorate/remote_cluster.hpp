// SPDX-License-Identifier: BSD-3-Clause
// Handles for a cluster that runs in other processes.
//
//   quorate::remote_cluster cluster{system, {.nodes = "db1:7101,db2:7101", .cluster = "shop", .identity = "certs/alice"}};
//   auto visits = cluster.actor<counter>("visits");
//
// The client needs the actor's class and messages for their types only; it runs no handler.
#pragma once

#include "quorate/cluster_access.hpp"

#include <functional>
#include <string>

namespace quorate {

/// An empty field falls back to the environment variable that the `quorate` command uses.
struct remote_options {
  /// Peer addresses (host:port) or HTTP endpoints (URLs), separated by commas. One is enough: the client learns
  /// the other members. Default: QUORATE_ENDPOINTS, or else 127.0.0.1:7101.
  std::string nodes = {};
  /// The cluster's name. Default: the name that the HTTP endpoints report, or else "demo".
  std::string cluster = {};
  /// Enables TLS. "certs/alice" means alice.pem and alice.key, or alice.token, with ca.pem in the same folder.
  /// Default: QUORATE_IDENTITY.
  std::string identity = {};
  /// A curl config file that names the CA and a certificate or token. Default: QUORATE_CURL_CONF.
  std::string curl_config = {};
  /// A file with an access token, used with the CA of either of the above. Default: QUORATE_TOKEN_FILE.
  std::string token_file = {};
  handle_options handles = {};
  /// Called when a subscription or a worker starts to wait out an outage, on any thread. It must not block or throw.
  /// By default the message goes to stderr.
  std::function<void(const std::string&)> on_warning = {};
};

/// Owns its connections and their threads, so your actor system needs no network module. It reconnects by itself.
/// If no node was ever reached, requests fail with not_executed and each node's reason.
class remote_cluster : public cluster_access {
public:
  /// Starts to connect. Throws std::invalid_argument for an unusable option or file. If it has to ask HTTP
  /// endpoints for the peer addresses, it blocks, and throws std::runtime_error if none responds within about 5 s.
  explicit remote_cluster(caf::actor_system& system, const remote_options& options = {});
};

}  // namespace quorate
