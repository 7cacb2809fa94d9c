// SPDX-License-Identifier: BSD-3-Clause
// Standard base64 with padding (RFC 4648, section 4).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::encoding {

inline constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

[[nodiscard]] inline std::string to_base64(std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4, '=');
  std::size_t written = 0;
  std::uint32_t bits = 0;
  unsigned bit_count = 0;
  for (const auto c : bytes) {
    bits = bits << 8U | static_cast<std::uint8_t>(c);
    for (bit_count += 8; bit_count >= 6; bit_count -= 6)
      out[written++] = base64_digits[bits >> (bit_count - 6) & 63U];
  }
  if (bit_count > 0)
    out[written] = base64_digits[bits << (6 - bit_count) & 63U];
  return out;
}

/// Returns nothing if `text` has a wrong length, misplaced padding or any other character, including white space.
/// Not constant-time: secrets are decoded in runtime/base/secrets.
[[nodiscard]] inline std::optional<std::string> from_base64(std::string_view text) {
  // A digit's value plus one; zero marks the other characters.
  static constexpr auto values = [] {
    std::array<std::uint8_t, 256> table{};
    for (std::size_t i = 0; i < base64_digits.size(); ++i)
      table[static_cast<std::uint8_t>(base64_digits[i])] = static_cast<std::uint8_t>(i + 1);
    return table;
  }();
  if (text.size() % 4 != 0)
    return std::nullopt;
  text.remove_suffix(text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0);
  std::string out;
  out.reserve(text.size() * 3 / 4);
  std::uint32_t bits = 0;
  unsigned bit_count = 0;
  for (const auto c : text) {
    const unsigned value = values[static_cast<std::uint8_t>(c)];
    if (value == 0)
      return std::nullopt;
    bits = bits << 6U | (value - 1);
    bit_count += 6;
    if (bit_count >= 8) {
      bit_count -= 8;
      out += static_cast<char>(bits >> bit_count & 0xffU);
    }
  }
  return out;
}

}  // namespace quorate::encoding
