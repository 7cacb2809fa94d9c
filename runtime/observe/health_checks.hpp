// SPDX-License-Identifier: BSD-3-Clause
// Decides from a node's figures whether it is alive and ready.
#pragma once

#include "runtime/messages/health_check.hpp"
#include "runtime/observe/status_board.hpp"
#include "runtime/shards/shard_view.hpp"

#include <atomic>
#include <optional>
#include <vector>

namespace quorate {

/// A failure means that the process should be restarted. `heartbeat` is the interval at which `board` is updated.
[[nodiscard]] std::vector<health_check> liveness_checks(const status_board::contents& board,
                                                        duration heartbeat,
                                                        std::chrono::steady_clock::time_point now);

/// What readiness depends on besides the roles' figures.
struct readiness_facts {
  node_id self;
  bool stopping = false;
  std::optional<health_check> certificate = std::nullopt;  ///< empty without TLS
  duration journal_syncing_for{};
};

/// A failure means that clients should use another node.
[[nodiscard]] std::vector<health_check> readiness_checks(const status_board::contents& board,
                                                         const readiness_facts& facts);

/// Whether these readiness checks show a node that has caught up with a majority, and votes if it is meant to. A full
/// disk or an expired certificate does not hold up a start, since clients must be able to read and to delete.
[[nodiscard]] bool completes_start(const std::vector<health_check>& checks);

/// Fails until `self` has the vote and the shard replicas that it should have, so that no other node is stopped
/// before. `view` is null until the node has one. The message names no keyspace, since anybody may read it.
[[nodiscard]] health_check shard_readiness(const shard_view* view, node_id self);

/// Checks the shard replicas of one process over its lifetime. Thread-safe.
/// Invariant: no fault is `shared` until the replicas that can run have caught up once, so a rolling update waits for
/// a restarted node whatever the state of the others.
class shard_probe {
public:
  /// Like `shard_readiness`. The result has a warning while any shard of the cluster waits for its data.
  [[nodiscard]] health_check check(const shard_view* view, node_id self);

private:
  [[nodiscard]] health_check check_replicas(const shard_view& view, node_id self);

  std::atomic<bool> has_caught_up_ = false;
};

}  // namespace quorate
