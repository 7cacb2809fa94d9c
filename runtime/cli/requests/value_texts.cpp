// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/requests/value_texts.hpp"

#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/encoding/utc_time.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>

namespace quorate::cli {

std::string shell_word(const std::string& text) {
  std::string out = "'";
  for (const auto c : text)
    out += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return out + "'";
}

std::string span_text(std::uint64_t seconds) {
  return seconds < 120       ? count_text(seconds, "second")
         : seconds < 7'200   ? count_text(seconds / 60, "minute")
         : seconds < 172'800 ? count_text(seconds / 3'600, "hour")
                             : count_text(seconds / 86'400, "day");
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array units{"bytes", "KiB", "MiB", "GiB", "TiB"};
  auto value = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit)
    value /= 1024;
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%.*f %s", unit == 0 ? 0 : 1, value, units[unit]);
  return text.data();
}

std::string time_text(std::int64_t unix_seconds) {
  const auto time = std::chrono::sys_seconds{std::chrono::seconds{unix_seconds}};
  constexpr std::chrono::sys_days last_day{std::chrono::year::max() / 12 / 31};
  return encoding::format_utc("{:%FT%TZ}", std::min<std::chrono::sys_seconds>(time, last_day));
}

std::vector<std::string> split_words(std::string_view text, std::string_view separators) {
  std::vector<std::string> out;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find_first_of(separators, at), text.size());
    if (end > at)
      out.emplace_back(text.substr(at, end - at));
    at = end + 1;
  }
  return out;
}

}  // namespace quorate::cli
