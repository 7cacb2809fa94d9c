// SPDX-License-Identifier: BSD-3-Clause
// Removes the nodes that a lower count in the config files has made surplus.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/recovery/history_watch.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/shards/surplus_nodes.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "runtime/storage/job_thread.hpp"

namespace quorate {

/// A voter compares the count of its node pattern with that of its earlier starts. If it has fallen, the voter drains and
/// removes the nodes in between, the highest first. It never compares the count with the cluster: while the cluster grows,
/// nodes with the old config file would remove the new ones.
/// Invariant: a removal is requested only while a majority of the voters runs with a count that omits the node. A drain that
/// this node has begun is cancelled once no such majority is possible.
/// Durability: a lower count is saved only when the nodes are gone, so a restart resumes.
class scale_down {
public:
  /// These must outlive the object. `spec` is the config file's.
  struct parts {
    const cluster_spec& spec;
    node_host& host;
    admin_backend& admin;
    const history_watch& peers;
    node_monitor& monitor;
    node_logger& log;
  };

  scale_down(parts node, const journal& saved);

private:
  [[nodiscard]] bool has_work() const {
    return count_before_ > node_.spec.nodes.size() || !draining_.empty();
  }
  void advance(const std::stop_token& stop);
  [[nodiscard]] count_vote vote_on(const std::string& name, const status_board::contents& now) const;
  void request_removal(const std::string& name, const std::stop_token& stop);
  void cancel_drain(const std::stop_token& stop);
  void report(const std::string& text, bool is_blocked);
  void save() const;

  parts node_;
  std::size_t count_before_ = 0;
  std::string draining_;  ///< the node whose removal has been requested
  std::string logged_;
  std::optional<job_thread::job> job_;
};

}  // namespace quorate
