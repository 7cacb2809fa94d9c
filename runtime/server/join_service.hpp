// SPDX-License-Identifier: BSD-3-Clause
// Serves joining nodes on the peer port.
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/gateway/side_worker.hpp"
#include "runtime/ports/http/http_routes.hpp"
#include "runtime/transport/join_exchange.hpp"

#include <memory>
#include <mutex>

namespace quorate {

/// Serves the three HTTP routes that a node needs to join, to callers that the peer port would trust as nodes. It is for
/// clusters whose HTTP port has no TLS, where a node cannot identify itself. Thread-safe.
/// Invariant: with TLS on the peer port, only a node's certificate is admitted, and it can add only that node. Without TLS,
/// a cluster with access control admits no new disk here.
class join_service : public std::enable_shared_from_this<join_service> {
public:
  struct settings {
    bool has_tls = false;  ///< on the peer port
    /// Runs work that may meet a storage failure.
    std::function<void(const std::function<void()>&)> guard;
  };
  using responder = std::function<void(join_response)>;

  /// `backend` stays usable until `stop`.
  join_service(edge_backend backend, settings given);

  /// A `join_handler`. It drops the request if too many are waiting.
  void submit(join_request request, responder respond);
  /// Waits for the request in progress, and drops all others.
  void stop();

private:
  void run_later(std::function<void()> work);
  [[nodiscard]] std::optional<http_answer> refusal_of(const join_request& request) const;
  void serve(const join_request& request, const responder& respond);
  void add_node(const join_request& request, const http_call& call, const responder& respond);

  const edge_backend backend_;
  const settings settings_;
  const std::vector<http_page> pages_;
  const http_routes routes_;
  std::mutex mutex_;
  std::unique_ptr<side_worker> worker_ = std::make_unique<side_worker>();  ///< null after `stop`
};

}  // namespace quorate
