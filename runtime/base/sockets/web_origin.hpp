// SPDX-License-Identifier: BSD-3-Clause
// The origin of a web page (RFC 6454).
#pragma once

#include <string>

namespace quorate {

/// Rewrites `text` as a browser sends it in the Origin header. Returns what is wrong with it, or an empty string.
[[nodiscard]] std::string normalize_origin(std::string& text);

}  // namespace quorate
