// SPDX-License-Identifier: BSD-3-Clause
// The names that a config file may use.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// The names that this build knows, from its registries.
[[nodiscard]] known_names registered_names();

}  // namespace quorate
