// SPDX-License-Identifier: BSD-3-Clause
// Removes the nodes that a lower count in the config file has made surplus.
// Internal header: it may change in any release.
#pragma once

#include "runtime/gateway/admin_backend.hpp"
#include "runtime/log/node_logger.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <thread>

namespace quorate {

/// A voter compares the count of its node pattern with that of its earlier starts. If it has fallen, the voter drains and
/// removes the nodes in between, the highest first. It never compares the count with the cluster: while the cluster grows,
/// nodes with the old config file would remove the new ones.
/// Durability: a lower count is saved only when the nodes are gone, so a restart resumes.
class scale_down {
public:
  /// The references must outlive the object. `spec` is the config file's.
  scale_down(const cluster_spec& spec, const journal& saved, node_host& host, admin_backend& admin,
             node_monitor& monitor, node_logger& log);

private:
  /// Takes the next step. Returns whether no surplus node is left.
  [[nodiscard]] bool advance(const std::stop_token& stop);
  void save_count() const;

  const cluster_spec& spec_;
  node_host& host_;
  admin_backend& admin_;
  node_monitor& monitor_;
  node_logger& log_;
  std::size_t count_before_ = 0;
  std::string logged_;
  std::jthread thread_;
};

}  // namespace quorate
