// SPDX-License-Identifier: BSD-3-Clause
// Shortens text without dividing a character.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorate {

/// Returns the longest prefix of at most `bytes_max` bytes that does not end within a UTF-8 sequence of `text`.
[[nodiscard]] constexpr std::string_view utf8_prefix(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max)
    return text;
  auto end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80)
    --end;
  return text.substr(0, end);
}

}  // namespace quorate
