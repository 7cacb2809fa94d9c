// SPDX-License-Identifier: BSD-3-Clause
// The sample's three plug-ins. The protocol is afternoon::plug().
#pragma once

#include "plug.hpp"

#include <quorate/plugins.hpp>

namespace afternoon {

/// The policy "spill": commands stay on their node until it has `busy` of them, and then go to the least loaded other one.
[[nodiscard]] quorate::balancer_policy spill_policy();

/// The strategy "paced": a node that is behind fetches at most `kib_per_second`.
[[nodiscard]] quorate::sync::strategy paced_strategy();

/// Registers all three. Throws std::runtime_error if one is refused.
void add_plugins();

}  // namespace afternoon
