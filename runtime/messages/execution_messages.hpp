// SPDX-License-Identifier: BSD-3-Clause
// Tells a replica that another thread has executed its batch.
#pragma once

#include "actors/traffic.hpp"

namespace quorate {

/// executor thread -> replica: look at the batch that you handed over. A notice without a finished batch is ignored.
struct batch_executed {
  static constexpr std::string_view name = "batch_executed";
  log_index index;
};

QUORATE_LOCAL_MESSAGE(batch_executed, replica)

}  // namespace quorate
