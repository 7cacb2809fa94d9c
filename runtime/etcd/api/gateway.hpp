// SPDX-License-Identifier: BSD-3-Clause
// The client edge that serves the etcd v3 API.
#pragma once

#include "runtime/etcd/api/options.hpp"
#include "runtime/messages/etcd_traffic.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <memory>

namespace quorate {

class admin_backend;
class data_backend;
class grpc_server;
class monitor_backend;

namespace etcd {

/// Adds etcd's services and HTTP endpoints to a gRPC server, and translates their calls for the node.
/// Create it before the server starts, and stop the server before destroying it. Its functions are
/// thread-safe.
class gateway {
public:
  /// The references must outlive the object.
  gateway(grpc_server& server, options settings, data_backend& data, admin_backend& admin,
          monitor_backend& monitor);
  ~gateway();
  gateway(const gateway&) = delete;
  gateway& operator=(const gateway&) = delete;

  /// Takes the node's replies for `gateway_edge`.
  void answer(std::vector<client_reply> replies);
  /// Takes the stream parts for `gateway_edge`.
  void feed(std::vector<feed_part> parts);

  /// `sample`: the longest write gap starts over.
  [[nodiscard]] etcd_traffic traffic(bool sample = false) const;

private:
  struct services;
  std::unique_ptr<services> services_;
};

}  // namespace etcd
}  // namespace quorate
