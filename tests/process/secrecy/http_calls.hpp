// SPDX-License-Identifier: BSD-3-Clause
// Random requests to every route of the HTTP port.
#pragma once

#include "tests/process/secrecy/twin_nodes.hpp"

namespace quorate::testing::secrecy {

/// Throws `influence` at a violation. Returns the routes for single users' data on which no request has succeeded.
[[nodiscard]] std::string compare_http_calls(twin_stores& twins, twin_nodes& nodes);

}  // namespace quorate::testing::secrecy
