// SPDX-License-Identifier: BSD-3-Clause
// Former names of the test kit's faulty roles.
#pragma once

#include "tests/harness/sim/faulty_role.hpp"

namespace quorate::testing {

using bend = defect;
using bent_role = faulty_role;

template <void (*F)(std::vector<effect>&)>
bend bends_out() {
  return defect_of_output<F>();
}

template <bool (*F)(node_id&, box&)>
bend bends_in() {
  return defect_of_input<F>();
}

}  // namespace quorate::testing
