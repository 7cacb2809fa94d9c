// SPDX-License-Identifier: BSD-3-Clause
// Holds back the response to a revocation until it is in force on every node.
#pragma once

#include "runtime/ports/gateway/reply_router.hpp"
#include "runtime/storage/job_thread.hpp"

#include <atomic>
#include <set>

namespace quorate {

/// A node admits requests for keyspaces and pools by its own copy of the rules, which it may use for `timeouts.rules` after it has last
/// confirmed it. Thread-safe.
/// Invariant: a revocation is acknowledged only after every node has reported that it has executed it, or after that time.
class revocation_gate {
public:
  using clock = std::chrono::steady_clock;
  static constexpr edge_id edge{248};

  /// The last change of the rules that this node has executed.
  struct rules_change {
    std::uint64_t index = 0;
    clock::time_point at;
  };
  struct parts {
    /// Whether this change of users can take away a right that some node might still honour.
    std::function<bool(const client_request&)> is_revocation;
    std::function<void(client_request)> submit;  ///< the reply comes to `deliver`
    std::function<rules_change()> last_change;
    std::function<std::uint64_t()> next_everywhere;  ///< see replica_stats
    duration rules_valid_for{};
  };

  revocation_gate(parts node, std::shared_ptr<job_thread> thread);

  /// Call it for each change of users, before the node gets it.
  void note(const client_request& change);
  /// Returns a sink that passes replies on to `port`, those to revocations later. It must not outlive this object.
  [[nodiscard]] reply_router::sink guard(reply_router::sink port);
  /// Takes the replies for `edge`.
  void deliver(const std::vector<client_reply>& replies);
  /// Ends the waits with `unknown_outcome`, so that their clients retry at another node. Call it before the ports stop.
  void stop();

private:
  struct held_reply {
    client_reply reply;
    reply_router::sink port;
    clock::time_point until;
    std::uint64_t index = UINT64_MAX;  ///< at least the revocation's; known once this node has caught up
  };

  void hold(client_reply reply, const reply_router::sink& port);
  duration release_due();

  parts node_;
  std::mutex mutex_;
  std::set<token> awaited_;
  std::atomic<bool> awaits_any_ = false;
  std::map<token, held_reply> held_;  ///< by the ID of the query with which this node catches up
  std::uint64_t queries_ = 0;
  bool is_stopped_ = false;
  std::mutex releasing_;  ///< held while the job calls a port
  job_thread::job job_;   ///< last, because it uses the other members
};

}  // namespace quorate
