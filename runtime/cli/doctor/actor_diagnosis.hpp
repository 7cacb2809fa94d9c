// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for the timers, messages and consumers of replicated actors.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// A finding needs all replicas that report a group, so one that lags or has a wrong clock causes none. The shards of a
/// keyspace share one finding, which describes the worst.
[[nodiscard]] std::vector<finding> diagnose_actors(const std::vector<node_report>& reports,
                                                   std::chrono::milliseconds delay_max);

}  // namespace quorate::cli
