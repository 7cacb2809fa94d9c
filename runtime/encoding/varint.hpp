// SPDX-License-Identifier: BSD-3-Clause
// Base-128 numbers: seven bits in each byte, the lowest first, and the top bit set if another byte follows.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::encoding {

inline constexpr unsigned varint_bytes_max = 10;

[[nodiscard]] constexpr std::size_t varint_size(std::uint64_t value) {
  return (static_cast<std::size_t>(std::bit_width(value | 1)) + 6) / 7;
}

inline void append_varint(std::string& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7)
    out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}

/// \pre `to` has room for varint_size(value) bytes
inline void write_varint(char* to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7)
    *to++ = static_cast<char>(value | 0x80);
  *to = static_cast<char>(value);
}

/// Removes a varint from the front of `rest`. Returns false if it is cut short or has more than `bytes_max` bytes.
/// Bits above the 64th are dropped, as in Protobuf. \pre bytes_max <= varint_bytes_max
[[nodiscard]] constexpr bool take_varint(std::string_view& rest, std::uint64_t& value,
                                         unsigned bytes_max = varint_bytes_max) {
  value = 0;
  for (unsigned shift = 0; shift < 7 * bytes_max && !rest.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(rest.front());
    rest.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80)
      return true;
  }
  return false;
}

}  // namespace quorate::encoding
