// SPDX-License-Identifier: BSD-3-Clause
// Decodes and validates UTF-8.
// Source: The Unicode Standard 15.0, table 3-7.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorate::encoding {

struct utf8_character {
  char32_t code = 0;
  std::size_t bytes = 0;  ///< 0: not valid UTF-8
};

/// Overlong forms, surrogates and values above U+10FFFF are not valid. \pre !text.empty()
[[nodiscard]] constexpr utf8_character first_character(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80)
    return {lead, 1};
  const std::size_t bytes = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if (lead < 0xC2 || lead > 0xF4 || text.size() < bytes)
    return {};
  char32_t code = lead & (0x7FU >> bytes);
  for (const auto c : text.substr(1, bytes - 1)) {
    if ((static_cast<unsigned char>(c) & 0xC0U) != 0x80)
      return {};
    code = code << 6U | (static_cast<unsigned char>(c) & 0x3FU);
  }
  const auto overlong = (bytes == 3 && code < 0x800) || (bytes == 4 && code < 0x10000);
  if (overlong || (code >= 0xD800 && code <= 0xDFFF) || code > 0x10FFFF)
    return {};
  return {code, bytes};
}

[[nodiscard]] constexpr bool is_well_formed_utf8(std::string_view text) {
  while (!text.empty()) {
    const auto size = first_character(text).bytes;
    if (size == 0)
      return false;
    text.remove_prefix(size);
  }
  return true;
}

}  // namespace quorate::encoding
