// SPDX-License-Identifier: BSD-3-Clause
// Finds and counts one group's runs in their index, without reading the runs.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"

#include <string>
#include <vector>

namespace quorate {

struct found_runs {
  std::vector<std::string> positions;  ///< ascending; see run_index::position
  std::optional<std::string> next;     ///< the position of a run in the list's ranges; nothing at the end
};

// For both, the index must be complete, and `wanted` must have no `fault_of_search`.

/// Returns the first `limit` matches. It returns fewer, with `next`, after many rows that fail the other conditions.
[[nodiscard]] found_runs find_runs(const handler_call& call, const workflow_wire::List& wanted,
                                   std::size_t limit);
/// Returns Listing::counts, or only Listing::next if there are too many rows for one query.
[[nodiscard]] workflow_wire::Listing count_runs(const handler_call& call, const workflow_wire::List& wanted);

}  // namespace quorate
