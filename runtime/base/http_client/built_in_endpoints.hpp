// SPDX-License-Identifier: BSD-3-Clause
// Lets Quorate's own tools reach the endpoints that a program has replaced.
#pragma once

#include "runtime/base/http_client/connection.hpp"

namespace quorate::http_client {

/// Makes a node prefer its built-in endpoint to a custom one that takes the same request.
inline void ask_for_built_in(request& out) {
  out.fields["X-Quorate-Endpoint"] = "built-in";
}

}  // namespace quorate::http_client
