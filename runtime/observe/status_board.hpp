// SPDX-License-Identifier: BSD-3-Clause
// What a node's status page and health check show.
#pragma once

#include "balancers/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "sync/messages.hpp"

#include <chrono>
#include <mutex>

namespace quorate {

/// The newest figures of a node's roles. Thread-safe: the node's actor writes, client edges read.
class status_board {
public:
  struct contents {
    bool founded = false;
    std::string reason = "this node is starting";  ///< why it has no cluster, while it has none
    bool fenced = false;                           ///< `reason` says why it has stopped serving
    std::string protocol;
    std::vector<member> members;
    connectivity peers;
    /// When that came: a node whose event loop goes on says so with every heartbeat.
    std::chrono::steady_clock::time_point peers_at{};
    replica_stats replica;
    balancer_stats balancer;
    sync_stats sync;
    std::string loading_peer = {};  ///< the peer that the start waits for, while that loads its data
    bool restoring = false;         ///< the node reads a backup to start from
  };

  void set(const std::function<void(contents&)>& change) {
    std::lock_guard lock{mutex_};
    change(contents_);
  }
  [[nodiscard]] contents get() const {
    std::lock_guard lock{mutex_};
    return contents_;
  }

private:
  mutable std::mutex mutex_;
  contents contents_;
};

}  // namespace quorate
