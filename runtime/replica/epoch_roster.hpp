// SPDX-License-Identifier: BSD-3-Clause
// The nodes that a replica counts and reports its progress to.
#pragma once

#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "runtime/replica/epoch_lifecycle.hpp"

#include <memory>
#include <vector>

namespace quorate {

/// An immutable view of one version of the epoch record, which spares the hot path from searching it.
struct epoch_roster {
  std::shared_ptr<const wire::Epoch> record;
  std::uint64_t version = 0;  ///< executor::record_version
  std::vector<member> members;
  /// The recipients of progress reports, in order and without this node: the members and the `known` nodes. A member
  /// also reports to observers, and to the members of its unretired epochs, which may still need its log.
  std::vector<node_id> recipients;
  /// The recipients that get every report. Observers get one a second.
  std::vector<node_id> prompt_recipients;
};

[[nodiscard]] epoch_roster make_roster(node_id self, const wire::Epoch& record, std::uint64_t version,
                                       const epoch_lifecycle& epochs, const std::vector<member>& known);

}  // namespace quorate
