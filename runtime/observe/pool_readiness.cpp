// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/pool_readiness.hpp"

namespace quorate {

health_check pool_readiness(const pool_figures& pools) {
  health_check check{"pools", {}, errc::not_caught_up, true};
  for (const auto& [name, pool] : pools.hosted) {
    if (!pool.is_starting)
      continue;
    const auto routed = pools.routed.find(name);
    const auto runs_nowhere =
        pool.is_singleton || (routed != pools.routed.end() && routed->second.runs_nowhere);
    if (pool.has_failed_to_start && runs_nowhere) {
      check.warning = "A pool or singleton has no running instance; see quorate pool list.";
      continue;
    }
    check.fault = "A pool or singleton is still starting on this node; see quorate pool list.";
    // A singleton can move to a node at any time, which must not take that node out of service.
    check.shared = check.shared && (pool.is_start_overdue || pool.is_singleton);
  }
  check.shared = check.shared && !check.fault.empty();
  return check;
}

}  // namespace quorate
