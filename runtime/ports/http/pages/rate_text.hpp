// SPDX-License-Identifier: BSD-3-Clause
// The rate limit of a task queue as text, such as "10/s".
#pragma once

#include "runtime/framework/queues/queues.pb.h"

#include <optional>
#include <string>
#include <string_view>

namespace quorate::pages {

/// Parses "10/s", "100/min", "3/10s", "0.5/s" or "5 per hour". Returns nothing for other text, for a rate of 0, and
/// for one that exceeds `queue_rate_max` or `queue_rate_period_ms_max`.
[[nodiscard]] std::optional<queue_wire::Rate> parse_rate(std::string_view text);
/// Returns text that `parse_rate` reads as the same rate.
[[nodiscard]] std::string rate_text(const queue_wire::Rate& rate);

}  // namespace quorate::pages
