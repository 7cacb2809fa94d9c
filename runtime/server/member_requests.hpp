// SPDX-License-Identifier: BSD-3-Clause
// Sends the requests of a survey to this node and to the others of its cluster.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/cli/requests/cluster_requests.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/gateway/survey_backend.hpp"

#include <atomic>
#include <string>

namespace quorate {

class http_gateway;

/// This node serves a request as the survey's client. Another one sees this node's certificate, or without TLS the
/// client's Authorization header. Thread-safe.
/// Invariant: that header goes only to the published address of a node that is reachable as a peer.
/// Invariant: only an administrator's survey has the keys that GET /programs shows to nodes.
class member_requests {
public:
  struct parts {
    http_gateway& gateway;
    const monitor_backend& monitor;
    std::string endpoint;        ///< stands for this node, with the host at which its peers reach it
    stream_factory tls_streams;  ///< null if the HTTP ports have no TLS
  };

  explicit member_requests(parts given);
  ~member_requests();
  member_requests(const member_requests&) = delete;
  member_requests& operator=(const member_requests&) = delete;

  /// Returns settings whose only endpoint is this node. They refer to this object.
  [[nodiscard]] cli::common settings_for(const survey_client& client, bool is_admin) const;
  /// Makes all requests fail, including those in progress.
  void cancel();

private:
  [[nodiscard]] cli::reply get_here(const std::string& target, const principal& who) const;
  [[nodiscard]] cli::request_sender connect(const std::string& endpoint, const survey_client& client,
                                            bool is_admin) const;
  [[nodiscard]] bool is_reachable_peer(const http_client::address& address) const;

  const parts parts_;
  std::atomic<bool> is_cancelled_ = false;
  const int cancel_descriptor_;  ///< readable after `cancel`; -1 if the process had no descriptor left
};

}  // namespace quorate
