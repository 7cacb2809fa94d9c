// SPDX-License-Identifier: BSD-3-Clause
// The names that a node can have.
#pragma once

#include <string_view>

namespace quorate {

/// Leaves room for the suffixes of certificate files, and for "node/" in a principal of 255 bytes.
inline constexpr std::size_t node_name_bytes_max = 200;
inline constexpr std::string_view node_name_rule =
    "1 to 200 characters from a-z, 0-9, - and _, with single dots between them";

/// Names appear in paths and URLs, so the rule excludes "." and "..".
[[nodiscard]] constexpr bool is_node_name(std::string_view name) {
  return !name.empty() && name.size() <= node_name_bytes_max &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string_view::npos &&
         !name.starts_with('.') && !name.ends_with('.') && name.find("..") == std::string_view::npos;
}

}  // namespace quorate
