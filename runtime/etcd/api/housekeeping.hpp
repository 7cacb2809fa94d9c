// SPDX-License-Identifier: BSD-3-Clause
// The periodic work of a node in etcd mode.
#pragma once

#include "runtime/etcd/api/auto_compaction.hpp"
#include "runtime/etcd/api/context.hpp"

namespace quorate::etcd {

/// Stores the members' quota, compacts the history, and reports the node's removal. Only the nominal leader sends commands.
/// They are idempotent, and are repeated until the local state shows their effect.
class housekeeping {
public:
  /// Does nothing outside etcd mode. `node` outlives the object.
  explicit housekeeping(context& node);

private:
  void tick();

  context& node_;
  auto_compaction compaction_;
  grpc_timer timer_;
  bool is_waiting_ = false;  ///< for a command's reply
};

}  // namespace quorate::etcd
