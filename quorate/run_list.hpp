// SPDX-License-Identifier: BSD-3-Clause
// What the lists of runs share with the handles of workflows.
#pragma once

#include "quorate/workflow_messages.hpp"
#include "runtime/framework/effects/workflows.pb.h"

namespace quorate::detail {

[[nodiscard]] run_info run_info_of(const workflow_wire::Report& report);

}  // namespace quorate::detail
