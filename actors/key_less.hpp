// SPDX-License-Identifier: BSD-3-Clause
// Compares keys without a call.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace quorate {

/// The order of `std::string_view`. For keys of the usual length, calling `memcmp` costs more than comparing them.
struct key_less {
  using is_transparent = void;

  [[nodiscard]] bool operator()(std::string_view a, std::string_view b) const {
    constexpr auto word_bytes = sizeof(std::uint64_t);
    const auto common = std::min(a.size(), b.size());
    if (common < word_bytes || common > 8 * word_bytes)
      return a < b;
    // The last word may overlap the one before it.
    const auto last = common - word_bytes;
    std::size_t at = 0;
    while (at < last && word(a, at) == word(b, at))
      at = std::min(at + word_bytes, last);
    return word(a, at) != word(b, at) ? word(a, at) < word(b, at) : a.size() < b.size();
  }

  /// Eight bytes of the key as a number that sorts like them. \pre the key has them
  [[nodiscard]] static std::uint64_t word(std::string_view key, std::size_t at) {
    static_assert(std::endian::native == std::endian::little);
    std::uint64_t bytes = 0;
    std::memcpy(&bytes, key.data() + at, sizeof bytes);
    return __builtin_bswap64(bytes);
  }
};

}  // namespace quorate
