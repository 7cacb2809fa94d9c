// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for task queues.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Names the queues that are full, and the tasks that have waited for `delay_max` because their queue is paused, has no
/// worker for them or lacks them. It pauses for a second before it reports the latter.
void check_queues(const common& settings, const std::string& workflow,
                  const std::vector<node_report>& reports, std::chrono::milliseconds delay_max,
                  std::vector<finding>& findings);

/// Names the consumers whose workers cannot use task queues, and so keep the feature level from rising.
[[nodiscard]] std::vector<finding> diagnose_outdated_workers(const std::vector<node_report>& reports);

}  // namespace quorate::cli
