// SPDX-License-Identifier: BSD-3-Clause
// Marks the part of a log line that comes from a handler, and so may have keys and other data of users.
#pragma once

#include "actors/wording.hpp"

#include <string>
#include <string_view>

namespace quorate {

/// The rest of the line is such a part.
inline constexpr std::string_view handler_text_mark = "from a handler: ";

/// Returns the end of a log line that names the key of a call, if it has one.
[[nodiscard]] inline std::string key_note(std::string_view key) {
  return key.empty() ? "" : "; " + std::string{handler_text_mark} + "the key is " + quorate::quoted(key);
}

/// Marks the part of a pool's failure that follows the first colon, which is the instance's own text.
[[nodiscard]] inline std::string with_marked_detail(std::string failure) {
  if (const auto colon = failure.find(": "); colon != std::string::npos)
    failure.replace(colon, 2, "; " + std::string{handler_text_mark});
  return failure;
}

/// Returns the line as users without access to data may see it.
[[nodiscard]] inline std::string without_handler_text(const std::string& line) {
  const auto mark = line.find(handler_text_mark);
  return mark == std::string::npos ? line
                                   : line.substr(0, mark + handler_text_mark.size()) + "see the node's log";
}

}  // namespace quorate
