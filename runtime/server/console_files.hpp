// SPDX-License-Identifier: BSD-3-Clause
// The files in runtime/console, which the program has in it (cmake/embed.cmake).
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"

#include <optional>
#include <string_view>

namespace quorate {

/// "" is the page itself. Nothing where there is no such file.
[[nodiscard]] std::optional<web_file> console_file(std::string_view name);

}  // namespace quorate
