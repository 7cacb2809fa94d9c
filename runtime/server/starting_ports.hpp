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
/// The node does not know its users yet, so the ports tell nothing else unless it waits for its peers. Thread-safe.
class starting_ports {
public:
  static constexpr duration opened_after = std::chrono::seconds{1};

  /// \pre the ports and certificates of `node` stay as they are for as long as this object lives
  starting_ports(const booted_node& node, bool is_loading);

  /// Whether peers are told that this node is loading its data, so that a recovery waits for it.
  void set_loading(bool is_loading);
  /// Opens the ports now, with the status endpoints, since the node's peers may be waiting for it too. Errors: io_failed.
  [[nodiscard]] status wait_for_peers(const page_facts& facts, const std::string& reason);

private:
  /// \pre `mutex_` is held
  [[nodiscard]] status open();

  const booted_node& node_;
  const file_budget
      files_;  ///< a copy, because the start changes it. Clients must leave descriptors for the stores.
  std::mutex mutex_;
  const std::string name_;
  bool is_loading_;
  bool is_open_ = false;
  status failed_;
  std::optional<waiting_room> http_;
  std::optional<grpc_server> etcd_;
  job_thread::job opener_;  ///< the last member, because it uses the others
};

}  // namespace quorate
