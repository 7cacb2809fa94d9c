// SPDX-License-Identifier: BSD-3-Clause
// How a program's own HTTP routes coexist with the built-in ones.
#pragma once

#include "runtime/ports/http/http_page.hpp"

#include <string>
#include <vector>

namespace quorate {

/// Whether no program may replace this built-in route. All other built-in routes yield to a custom one.
[[nodiscard]] bool is_reserved_route(const http_page& page);

/// Returns a line for each custom route among `pages` that takes requests from built-in ones.
[[nodiscard]] std::vector<std::string> custom_route_warnings(std::span<const http_page> pages);

}  // namespace quorate
