// SPDX-License-Identifier: BSD-3-Clause
// How a reader has its long queries run on other threads.
#pragma once

#include "actors/traffic.hpp"

#include <functional>
#include <optional>

namespace quorate {

/// Runs a query that has `waited` for its turn. Returns the message that tells the reader, or nothing if the
/// reader is gone. Does not throw.
using long_query_task = std::function<std::optional<read_job>(duration waited)>;

/// Runs tasks on other threads, in the order of the calls, and passes their results to the reader. Empty where
/// there are no threads.
using reader_offload = std::function<void(long_query_task task)>;

}  // namespace quorate
