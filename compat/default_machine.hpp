// SPDX-License-Identifier: BSD-3-Clause
// Makes "append_log" the default of cluster_spec::machine in the whole program, as in the first release.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

namespace quorate::detail {

inline const bool default_machine_restored = [] {
  default_machine = "append_log";
  return true;
}();

}  // namespace quorate::detail
