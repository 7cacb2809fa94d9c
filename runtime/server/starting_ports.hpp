// SPDX-License-Identifier: BSD-3-Clause
// Answers the clients of a node whose start takes a while.
#pragma once

#include "runtime/ports/gateway/unjoined_backend.hpp"
#include "runtime/ports/http/http_gateway.hpp"
#include "runtime/server/client_port.hpp"
#include "runtime/storage/job_thread.hpp"

#include <atomic>
#include <mutex>
#include <optional>

namespace quorate {

/// Serves the client ports until the node's own servers do, so that clients get a retryable error instead of
/// silence, and peers learn that the node is on its way. A quick start opens nothing: its clients wait in the sockets' queues.
/// They tell nothing else, because the node does not know its users yet. Thread-safe.
class starting_ports : private unjoined_backend {
public:
  static constexpr duration opened_after = std::chrono::seconds{1};

  /// \pre the ports and certificates of `node` stay as they are for as long as this object lives
  starting_ports(const booted_node& node, std::span<const std::unique_ptr<client_port>> ports,
                 bool is_loading);

  /// Whether peers are told that this node is loading its data, so that a recovery waits for it.
  void set_loading(bool is_loading) { is_loading_ = is_loading; }
  /// Leaves the HTTP port to a waiting room until `resume`, and opens the other ports at once.
  void wait_for_peers();
  void resume();

private:
  /// No route gets that far.
  void submit(std::vector<client_request>) override {}
  [[nodiscard]] health_state health() const override;
  [[nodiscard]] status check_route(std::string_view path) const override;
  [[nodiscard]] std::string refusal_fields(std::string_view path) const override;

  // These need `mutex_`. A port that cannot be served stays silent, which does not fail the start.
  void open_http();
  void open_others();

  const booted_node& node_;
  const std::span<const std::unique_ptr<client_port>> ports_;
  /// A copy, because the start changes it. Clients must leave descriptors for the stores.
  const file_budget files_;
  const http_options http_options_;  ///< made at once, because the start changes the node's spec
  std::atomic<bool> is_loading_;
  std::mutex mutex_;
  bool has_waiting_room_ = false;
  std::optional<http_gateway> http_;
  std::vector<std::shared_ptr<void>> others_;  ///< one for each of `ports_`; null until it is served
  job_thread::job opener_;                     ///< the last member, because it uses the others
};

}  // namespace quorate
