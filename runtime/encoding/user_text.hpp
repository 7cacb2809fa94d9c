// SPDX-License-Identifier: BSD-3-Clause
// Reads text that a user has typed or saved.
#pragma once

#include "runtime/encoding/utf8.hpp"

#include <algorithm>
#include <expected>
#include <string>
#include <string_view>

namespace quorate::encoding {

/// Some editors begin a UTF-8 file with it.
inline constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

/// Returns the UTF-8 text in `bytes`, without a byte order mark. For another encoding, the error continues a sentence that
/// begins with the name of the text. A zero byte counts as one, since UTF-16 without a mark may have no other sign.
[[nodiscard]] inline std::expected<std::string_view, std::string> user_text(std::string_view bytes) {
  if (const auto end = std::min(well_formed_bytes(bytes), bytes.find('\0')); end < bytes.size())
    return std::unexpected{"is not UTF-8 in line " +
                           std::to_string(std::ranges::count(bytes.substr(0, end), '\n') + 1) +
                           "; save it as UTF-8"};
  return bytes.substr(bytes.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
}

}  // namespace quorate::encoding
