// SPDX-License-Identifier: BSD-3-Clause
// How a reader has its long queries run on other threads.
#pragma once

#include "actors/traffic.hpp"

#include <functional>
#include <optional>
#include <string>

namespace quorate {

/// Runs a query that has `waited` for its turn; `duration::max()` refuses it. Returns the message that tells the
/// reader, or nothing if the reader is gone. Does not throw.
struct long_query_task : std::function<std::optional<read_job>(duration waited)> {
  using function::function;

  /// See machine_extensions::user_query_type.
  std::optional<std::string> user_type;
};

/// Runs tasks on other threads, and passes their results to the reader. Empty where there are no threads.
using reader_offload = std::function<void(long_query_task task)>;

}  // namespace quorate
