// SPDX-License-Identifier: BSD-3-Clause
// Converts text files in UTF-16, as Windows programs save them, to UTF-8.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::encoding {

/// Whether `bytes` begin with a UTF-16 byte order mark, or with two Latin characters in UTF-16.
[[nodiscard]] constexpr bool is_utf16(std::string_view bytes) {
  const auto has_zeros_at = [&](std::size_t high) {
    return bytes.size() >= 4 && bytes[high] == 0 && bytes[2 + high] == 0 && bytes[1 - high] != 0 &&
           bytes[3 - high] != 0;
  };
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF") || has_zeros_at(0) || has_zeros_at(1);
}

/// Keeps a byte order mark. Returns nothing for half a character. \pre is_utf16(bytes)
[[nodiscard]] inline std::optional<std::string> utf16_to_utf8(std::string_view bytes) {
  if (bytes.size() % 2 != 0)
    return std::nullopt;
  const std::size_t high = bytes.starts_with("\xFE\xFF") || bytes.front() == 0 ? 0 : 1;
  const auto unit_at = [&](std::size_t at) {
    return static_cast<unsigned char>(bytes[at + high]) * 256U +
           static_cast<unsigned char>(bytes[at + 1 - high]);
  };
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    auto code = unit_at(at);
    if ((code & 0xF800U) == 0xD800) {
      at += 2;
      if (code >= 0xDC00 || at == bytes.size() || (unit_at(at) & 0xFC00U) != 0xDC00)
        return std::nullopt;
      code = 0x10000 + ((code & 0x3FFU) << 10U) + (unit_at(at) & 0x3FFU);
    }
    auto following = code < 0x80 ? 0U : code < 0x800 ? 1U : code < 0x10000 ? 2U : 3U;
    out += static_cast<char>(following == 0 ? code : 0xFF80U >> following | code >> 6 * following);
    while (following-- > 0)
      out += static_cast<char>(0x80U | (code >> 6 * following & 0x3FU));
  }
  return out;
}

}  // namespace quorate::encoding
