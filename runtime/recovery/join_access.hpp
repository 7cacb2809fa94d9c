// SPDX-License-Identifier: BSD-3-Clause
// How a starting node gets past the access control of members whose HTTP port has no TLS.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/base/http_client/connection.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <mutex>

namespace quorate {

/// Sends a request with the join token, if there is one. If the member's HTTP port refuses it, it goes to that member's
/// peer port, and so do later ones for as long as that works. Thread-safe.
class join_access {
public:
  using http_sender = std::function<http_client::result(const http_client::request&)>;

  /// `token` may be empty. `peer_streams` are those of the cluster's peer ports.
  join_access(const cluster_spec& spec, std::string token, stream_factory peer_streams);

  /// `at` is a member's HTTP or peer address. If neither port admits the node, the response's message names the remedy.
  [[nodiscard]] http_client::result send(const std::string& at, http_client::request request,
                                         const http_sender& over_http);
  /// Adds the peer addresses of members that the config file may lack.
  void learn(const wire::Epoch& record);

private:
  struct route {
    std::string peer_address;  ///< empty if it is unknown
    bool is_preferred = false;
  };

  [[nodiscard]] route route_to(const std::string& at) const;
  [[nodiscard]] http_client::result over_peer_port(const std::string& at, const std::string& peer_address,
                                                   const http_client::request& request);

  const std::string token_;
  const stream_factory peer_streams_;
  mutable std::mutex mutex_;
  std::map<std::string, route> routes_;  ///< by the address that callers name
};

/// Returns the token in a file, or an empty string if `file` is empty. Errors: bad_config.
[[nodiscard]] std::variant<std::string, failure> read_join_token(const std::string& file);

}  // namespace quorate
