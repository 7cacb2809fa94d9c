// SPDX-License-Identifier: BSD-3-Clause
// Formats and parses times in UTC. <format> is slow to compile, so only utc_time.cpp uses it for them.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::encoding {

using utc_milliseconds = std::chrono::sys_time<std::chrono::milliseconds>;

/// `pattern` is for std::format, such as "{:%FT%TZ}". The result depends on no locale or time zone.
[[nodiscard]] std::string format_utc(std::string_view pattern, std::chrono::sys_seconds time);
/// The same, but the seconds have three decimals.
[[nodiscard]] std::string format_utc(std::string_view pattern, utc_milliseconds time);

/// Reads "2027-01-05T06:00:00", and ignores what follows it.
[[nodiscard]] std::optional<std::chrono::sys_seconds> parse_utc(const std::string& text);
/// Reads a time of RFC 3339, such as "2027-01-05T07:00:00.5+01:00". It may end after the date, the minutes or the seconds, and is in UTC
/// without an offset.
[[nodiscard]] std::optional<utc_milliseconds> parse_date_and_time(std::string text);

}  // namespace quorate::encoding
