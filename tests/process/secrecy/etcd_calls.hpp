// SPDX-License-Identifier: BSD-3-Clause
// Random calls of every method of the etcd port.
#pragma once

#include "tests/process/secrecy/twin_nodes.hpp"

namespace quorate::testing::secrecy {

/// Throws `influence` at a violation. Returns the fields of data requests that no successful call has set.
[[nodiscard]] std::string compare_etcd_calls(twin_stores& twins, twin_nodes& nodes);

}  // namespace quorate::testing::secrecy
