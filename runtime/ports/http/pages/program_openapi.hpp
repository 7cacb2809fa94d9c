// SPDX-License-Identifier: BSD-3-Clause
// Adds the messages, signals, events and pool calls of a program to the OpenAPI document.
#pragma once

#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/ports/http/pages/schema_components.hpp"

namespace quorate::pages {

/// Gives each message that clients may send as JSON a path of its own, which is a copy of the built-in route with the
/// names filled in and with schemas for the bodies.
/// \pre `document` has all built-in routes, also those in keyspaces.
void add_program_to_openapi(openapi_json& document, std::span<const replicated_actor> actors,
                            std::span<const pool_interface* const> pools);

/// Returns the words of the path and the method in camel case, such as "kvNameGet".
[[nodiscard]] std::string operation_id(std::string_view path, std::string_view method);

}  // namespace quorate::pages
