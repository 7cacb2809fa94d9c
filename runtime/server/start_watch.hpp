// SPDX-License-Identifier: BSD-3-Clause
// Completes a node's start decision while the node runs.
#pragma once

#include "runtime/node/shell/node_host.hpp"
#include "runtime/recovery/node_start.hpp"
#include "runtime/storage/job_thread.hpp"

namespace quorate {

/// A node with data starts even if no peer responds, because it may be the first one up. This goes on asking until the
/// decision is final, and marks the node's flags as spent once it has a majority.
class start_watch {
public:
  /// Calls `restart` at most once, on its own thread. `host` and `log` must outlive the object.
  start_watch(start_outcome outcome, node_host& host, node_logger& log, std::function<void()> restart);

private:
  /// These return the pause before their next call.
  [[nodiscard]] duration reconsider();
  [[nodiscard]] duration spend_flags();

  start_outcome outcome_;
  node_host& host_;
  node_logger& log_;
  std::string logged_reason_;
  std::function<void()> restart_;
  // Each has its own thread, because a survey can take seconds.
  std::optional<job_thread::job> reconsidering_;
  std::optional<job_thread::job> spending_;
};

}  // namespace quorate
