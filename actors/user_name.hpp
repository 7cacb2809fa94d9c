// SPDX-License-Identifier: BSD-3-Clause
// The names of users and roles, and the identities that connections derive from them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate {

inline constexpr std::size_t user_name_bytes_max = 255;

/// Separates "user/alice" from the number of the token that has proven it. No name contains it.
inline constexpr char token_number_mark = '\n';

/// The identity of a connection whose certificate is valid but names no user.
inline constexpr std::string_view unnamed_certificate = "certificate/unnamed";

/// False for control characters, line separators and the marks that reorder the text around them.
[[nodiscard]] constexpr bool is_printable_code_point(std::uint32_t c) {
  const auto within = [c](std::uint32_t first, std::uint32_t last) { return c >= first && c <= last; };
  return c >= 0x20 && c <= 0x10ffff && !within(0x7f, 0x9f) && !within(0x2028, 0x202e) &&
         !within(0x2066, 0x2069) && !within(0xd800, 0xdfff);
}

/// Whether `name` is 1 to 255 bytes of printable UTF-8. Replicas decide by it, so a change needs a feature level.
[[nodiscard]] constexpr bool is_user_name(std::string_view name) {
  if (name.empty() || name.size() > user_name_bytes_max)
    return false;
  constexpr std::uint32_t lowest_with_continuations[] = {0, 0x80, 0x800, 0x10000};
  for (std::size_t at = 0; at < name.size();) {
    std::uint32_t c = static_cast<unsigned char>(name[at++]);
    const std::size_t continuations = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc0 ? 1 : 0;
    if ((c >= 0x80 && c < 0xc0) || c >= 0xf8 || name.size() - at < continuations)
      return false;
    if (continuations > 0)
      c &= 0x3fU >> continuations;
    for (const auto end = at + continuations; at < end; ++at) {
      const std::uint32_t next = static_cast<unsigned char>(name[at]);
      if ((next & 0xc0) != 0x80)
        return false;
      c = c << 6 | (next & 0x3f);
    }
    if (c < lowest_with_continuations[continuations] || !is_printable_code_point(c))
      return false;
  }
  return true;
}

}  // namespace quorate
