// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/outdated_level.hpp"

namespace quorate {

http_answer unless_level_is_outdated(http_answer answer, const edge_backend& node) {
  if (answer.status != 400 || error_code_of(answer) != "not_spoken")
    return answer;
  const auto cluster = node.monitor->status_of_cluster();
  if (!cluster.level_may_be_outdated)
    return answer;
  return error_answer(
      cluster.health.why == errc::state_differs ? errc::state_differs : errc::no_quorum,
      "This node has not caught up, so it cannot tell whether the cluster's feature level allows "
      "this request; not executed. Try another node.");
}

}  // namespace quorate
