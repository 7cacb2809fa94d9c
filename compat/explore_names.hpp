// SPDX-License-Identifier: BSD-3-Clause
// Former names of the options that a test run reads from its environment.
#pragma once

#include "actors/sanitized.hpp"
#include "tests/harness/sim/explore.hpp"

namespace quorate::testing {

using quorate::sanitized;  // NOLINT(misc-unused-using-decls): for the including program
using wishes = run_options;

[[nodiscard]] inline wishes wishes_of_environment() {
  return run_options_of_environment();
}

}  // namespace quorate::testing
