// SPDX-License-Identifier: BSD-3-Clause
// Shows a stored struct as JSON.
// Internal header: it may change in any release.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::detail {

/// Decodes `bytes` as the type that CAF knows under this name. A map becomes a list of pairs, and a variant its value.
/// Returns nothing if there is no such type, the bytes are malformed, or a string is not UTF-8.
[[nodiscard]] std::optional<std::string> registered_struct_to_json(const std::string& type,
                                                                   std::string_view bytes);

}  // namespace quorate::detail
