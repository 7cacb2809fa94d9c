// SPDX-License-Identifier: BSD-3-Clause
// Answers the clients of a node whose start takes a while.
// Internal header: it may change in any release.
#pragma once

#include "runtime/edges/grpc/grpc_server.hpp"
#include "runtime/recovery/waiting_room.hpp"
#include "runtime/server/node_boot.hpp"
#include "runtime/storage/job_thread.hpp"

namespace quorate {

/// Serves the HTTP and etcd ports until the node's own servers do, so that clients get a retryable error instead of
/// silence, and peers learn that the node is on its way. A quick start opens nothing: its clients wait in the sockets' queues.
/// Thread-safe.
class starting_ports {
public:
  static constexpr duration opened_after = std::chrono::seconds{1};

  /// \pre the ports and certificates of `node` stay as they are for as long as this object lives
  starting_ports(const booted_node& node, page_facts facts, std::string reason);

  /// Changes what the ports say, without opening them.
  void describe(page_facts facts, const std::string& reason);
  /// Opens the ports now, since the node waits for its peers and they may be waiting for it. Errors: io_failed.
  [[nodiscard]] status wait_for_peers(const std::string& reason);

private:
  /// \pre `mutex_` is held
  [[nodiscard]] status open();

  const booted_node& node_;
  const file_budget
      files_;  ///< a copy, because the start changes it. Clients must leave descriptors for the stores.
  std::mutex mutex_;
  page_facts facts_;
  std::string reason_;
  bool is_open_ = false;
  status failed_;
  std::optional<waiting_room> http_;
  std::optional<grpc_server> etcd_;
  job_thread::job opener_;  ///< the last member, because it uses the others
};

}  // namespace quorate
