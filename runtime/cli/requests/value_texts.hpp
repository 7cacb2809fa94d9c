// SPDX-License-Identifier: BSD-3-Clause
// Converts between values and the words that people read.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::cli {

/// Quotes a text as one word for a POSIX shell.
[[nodiscard]] std::string shell_word(const std::string& text);

/// "90 seconds" or "13 hours", rounded down.
[[nodiscard]] std::string span_text(std::uint64_t seconds);
/// "1.5 GiB".
[[nodiscard]] std::string size_text(std::uint64_t bytes);
/// "2026-01-31T12:00:00Z".
[[nodiscard]] std::string time_text(std::int64_t unix_seconds);

/// Returns the non-empty parts of `text` between the characters of `separators`.
[[nodiscard]] std::vector<std::string> split_words(std::string_view text, std::string_view separators = " ");

}  // namespace quorate::cli
