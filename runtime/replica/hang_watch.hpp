// SPDX-License-Identifier: BSD-3-Clause
// Notices a call of user code that does not return.
#pragma once

#include "runtime/messages/program_messages.hpp"
#include "runtime/replica/program_settings.hpp"

namespace quorate {

/// A thread cannot be stopped safely, so aborting a call ends the node, unless it runs in a probe. The node's next start treats the call as one that has crashed.
class hang_watch {
public:
  hang_watch(program_settings program, group_id group) : program_(std::move(program)), group_(group) {}

  /// Call it every `interval`. It aborts a call that exceeds the timeout.
  void tick(duration batch_running_for, duration interval);
  /// The same for all queries of the node. Only group 0 calls it, whose replica never sleeps.
  void tick_queries(duration interval) const;
  /// Does nothing unless a call has been running for a second, or in group 0 any query for `crash_notes::slow_query_min`.
  void abort(std::string_view cause) const;

  /// The call that has been running for a second or more.
  [[nodiscard]] std::optional<noted_call> slow_call() const;
  [[nodiscard]] duration running_for() const { return running_for_; }

private:
  void abort_command(std::string_view cause) const;
  void abort_queries(duration age_min, std::string_view cause) const;

  program_settings program_;
  group_id group_;
  std::optional<noted_call> call_;
  duration running_for_{};  ///< counted in ticks, so that a freeze of the process blames no handler
};

}  // namespace quorate
