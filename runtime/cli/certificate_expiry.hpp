// SPDX-License-Identifier: BSD-3-Clause
// When the certificates in a file expire.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::cli {

/// Returns the first expiry among the certificates of a PEM file, in seconds since 1970, or nothing if it has
/// none.
[[nodiscard]] std::optional<std::int64_t> earliest_expiry(const std::string& file);

}  // namespace quorate::cli
