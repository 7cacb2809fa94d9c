// SPDX-License-Identifier: BSD-3-Clause
// Tells the supervisor that a node has started.
// Internal header: it may change in any release.
#pragma once

#include <mutex>

namespace quorate {

/// Invariant: after `ready` or `stopping`, the supervisor is not told that the node is still starting. Thread-safe.
class start_report {
public:
  /// Without `may_report_early`, `not_serving_yet` sends nothing.
  explicit start_report(bool may_report_early) : may_report_early_(may_report_early) {}

  /// Sends READY=1 with a status that says so, unless READY=1 has been sent.
  void not_serving_yet();
  /// Sends READY=1 and clears the status.
  void ready();
  /// Sends STOPPING=1.
  void stopping();

private:
  std::mutex mutex_;
  bool may_report_early_;
};

}  // namespace quorate
