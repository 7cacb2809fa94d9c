// SPDX-License-Identifier: BSD-3-Clause
// Decodes and validates UTF-8.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorate::encoding {

struct utf8_character {
  char32_t code = 0;
  std::size_t bytes = 0;  ///< 0: not valid UTF-8
};

/// Overlong forms, surrogates and values above U+10FFFF are not valid. \pre !text.empty()
[[nodiscard]] utf8_character first_character(std::string_view text);

/// Returns the length of the longest prefix that is valid UTF-8.
[[nodiscard]] std::size_t well_formed_bytes(std::string_view text);

[[nodiscard]] inline bool is_well_formed_utf8(std::string_view text) {
  return well_formed_bytes(text) == text.size();
}

}  // namespace quorate::encoding
