// SPDX-License-Identifier: BSD-3-Clause
// Standard base64 with padding (RFC 4648, section 4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate::encoding {

[[nodiscard]] std::string to_base64(std::string_view bytes);

/// Returns nothing if `text` has a wrong length, misplaced padding, unused bits that are not zero, or any other character,
/// including white space.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

}  // namespace quorate::encoding
