// SPDX-License-Identifier: BSD-3-Clause
// Bytes as pairs of hexadecimal digits.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::encoding {

/// Uses lower-case digits.
[[nodiscard]] std::string to_hex(std::string_view bytes);

/// Accepts both cases. Returns nothing if `text` has an odd length or any other character.
[[nodiscard]] std::optional<std::string> from_hex(std::string_view text);

}  // namespace quorate::encoding
