// SPDX-License-Identifier: BSD-3-Clause
// Numbers in text.
#pragma once

#include <charconv>
#include <string_view>

namespace quorate::encoding {

/// Returns whether all of `text` is a decimal number that fits into `out`. If not, `out` may still have changed.
template <class Number>
[[nodiscard]] bool parse_number(std::string_view text, Number& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc{} && end == text.data() + text.size();
}

}  // namespace quorate::encoding
