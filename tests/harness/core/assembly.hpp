// SPDX-License-Identifier: BSD-3-Clause
// What a simulated node is made of.
#pragma once

#include "runtime/node/node.hpp"

namespace quorate::testing {

/// Starts roles on a runner. The default is `quorate::node`, whole; tests of single roles bring their own.
class assembly {
public:
  virtual ~assembly() = default;
  virtual void start() = 0;
  /// A message for role_kind::node.
  virtual void on(node_id from, const box& message) = 0;
  /// The same from a role of a shard. An assembly that wraps a whole node must forward it to run keyspaces.
  virtual void on_shard(group_id /*from*/, const box& /*message*/) {}
};

using assembler = std::function<std::unique_ptr<assembly>(const node_setup&, role_runner&)>;

/// A node with everything that it has in a process.
[[nodiscard]] assembler whole_node();

}  // namespace quorate::testing
