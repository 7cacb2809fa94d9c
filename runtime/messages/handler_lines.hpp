// SPDX-License-Identifier: BSD-3-Clause
// Marks the part of a log line that comes from a handler, and so may have keys and other data of users.
#pragma once

#include <string>
#include <string_view>

namespace quorate {

/// The rest of the line is such a part.
inline constexpr std::string_view handler_text_mark = "from a handler: ";

/// Returns the line as users without access to data may see it.
[[nodiscard]] inline std::string without_handler_text(const std::string& line) {
  const auto mark = line.find(handler_text_mark);
  return mark == std::string::npos ? line
                                   : line.substr(0, mark + handler_text_mark.size()) + "see the node's log";
}

}  // namespace quorate
