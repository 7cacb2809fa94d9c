// SPDX-License-Identifier: BSD-3-Clause
// Writes a user's name into a certificate's URI and into the names of its files.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Percent-encodes all bytes except letters, digits and "-._@".
[[nodiscard]] std::string uri_segment_of(std::string_view name);
/// The reverse. Empty if a percent sign lacks its two hexadecimal digits.
[[nodiscard]] std::optional<std::string> name_in_uri_segment(std::string_view segment);

/// The name of the identity's files, without ".pem" or ".key". It stays inside its directory, is short enough for
/// any file system, and is not that of a renewal's or a previous CA's files.
[[nodiscard]] std::string file_stem_of(std::string_view name);

}  // namespace quorate
