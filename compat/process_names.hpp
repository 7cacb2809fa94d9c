// SPDX-License-Identifier: BSD-3-Clause
// The former name of a child process's settings.
#pragma once

#include "tests/harness/process/child_process.hpp"

namespace quorate::testing {

using child_surroundings = child_context;

}  // namespace quorate::testing
