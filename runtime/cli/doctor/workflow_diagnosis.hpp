// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for workflows.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Names the stopped runs, the full queues, and the tasks that have waited for `delay_max` and that no worker will get.
/// Sends no request if no node has actors.
[[nodiscard]] std::vector<finding> diagnose_workflows(common settings,
                                                      const std::vector<node_report>& reports,
                                                      std::chrono::milliseconds delay_max);

}  // namespace quorate::cli
