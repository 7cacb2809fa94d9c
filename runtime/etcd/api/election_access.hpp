// SPDX-License-Identifier: BSD-3-Clause
// Notices when a call that waits for a lock or observes an election loses its credentials or permissions.
#pragma once

#include "runtime/etcd/api/context.hpp"

namespace quorate::etcd {

/// Repeats the access check of an admitted call every second, which also keeps its login token in use.
class access_monitor {
public:
  /// `node` and `who` must outlive the object. `who` is kept current, because a certificate or an API token
  /// outlasts a change of its user's password. `on_lost` runs at most once, and may destroy the object.
  access_monitor(context& node, principal& who, std::vector<access_need> needs,
                 std::function<void(const error&)> on_lost);
  access_monitor(const access_monitor&) = delete;
  access_monitor& operator=(const access_monitor&) = delete;

  /// Returns why the call may not go on, as of now.
  [[nodiscard]] std::optional<error> denial();

private:
  void schedule();

  context& node_;
  principal& who_;
  std::vector<access_need> needs_;
  std::function<void(const error&)> on_lost_;
  grpc_timer timer_;
};

}  // namespace quorate::etcd
