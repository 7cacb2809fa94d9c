// SPDX-License-Identifier: BSD-3-Clause
// Escapes the characters with which a user's text could command a terminal or disguise a line.
#pragma once

#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/utf8.hpp"

#include <algorithm>
#include <string>

namespace quorate::encoding {

/// C0 and C1 controls, line separators, and the overrides that reorder the rest of a line.
[[nodiscard]] constexpr bool is_control(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069);
}

/// Writes the bytes of controls and of invalid UTF-8 as \xNN. `special` holds the characters that have a short escape: the
/// first few of tab, line feed, carriage return and backslash.
[[nodiscard]] inline std::string escape_controls(std::string_view bytes, std::string_view special = {}) {
  std::string out;
  out.reserve(bytes.size());
  while (!bytes.empty()) {
    const auto next = first_character(bytes);
    const auto taken = bytes.substr(0, std::max<std::size_t>(next.bytes, 1));
    if (const auto known = special.find(bytes.front()); known != std::string_view::npos)
      out.append(1, '\\').append(1, "tnr\\"[known]);
    else if (next.bytes > 0 && !is_control(next.code))
      out.append(taken);
    else
      for (const auto& c : taken)
        out.append("\\x").append(to_hex({&c, 1}));
    bytes.remove_prefix(taken.size());
  }
  return out;
}

/// Returns \uNNNN. \pre code <= 0xFFFF
[[nodiscard]] inline std::string json_escape(char32_t code) {
  return "\\u" + to_hex(std::string{static_cast<char>(code >> 8U), static_cast<char>(code)});
}

/// Returns the same JSON value without literal controls. \pre `json` has no white space outside its strings
[[nodiscard]] inline std::string escape_json_controls(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  while (!json.empty()) {
    const auto next = first_character(json);
    const auto taken = json.substr(0, std::max<std::size_t>(next.bytes, 1));
    if (next.bytes > 0 && is_control(next.code))
      out += json_escape(next.code);
    else
      out += taken;
    json.remove_prefix(taken.size());
  }
  return out;
}

}  // namespace quorate::encoding
