// SPDX-License-Identifier: BSD-3-Clause
// Tells the supervisor that a node has started, at the latest after a limit.
// Internal header: it may change in any release.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

namespace quorate {

/// Native nodes are started one by one, by a unit without a timeout, so they must not wait for each other for ever.
/// The starting thread may be held up by a disk or a download, so another one keeps the time. Thread-safe.
class start_report {
public:
  /// Calls `not_serving_yet` after `limit`. Without a limit, only `ready` sends anything.
  explicit start_report(std::optional<std::chrono::seconds> limit);

  /// Sends READY=1 with a status that says so, unless READY=1 has been sent.
  void not_serving_yet();
  /// Sends READY=1 and clears the status.
  void ready();
  /// Sends STOPPING=1, after which the limit no longer acts.
  void stopping();

private:
  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool may_report_early_;
  std::jthread thread_;  ///< only under a supervisor
};

}  // namespace quorate
