// SPDX-License-Identifier: BSD-3-Clause
// Former names of the test kit's types.
#pragma once

namespace quorate::testing {

using place = struct role_start;
using surroundings = struct sim_context;

}  // namespace quorate::testing
