// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/utc_time.hpp"

#include <algorithm>
#include <format>
#include <sstream>

namespace quorate::encoding {

std::string format_utc(std::string_view pattern, std::chrono::sys_seconds time) {
  return std::vformat(pattern, std::make_format_args(time));
}

std::string format_utc(std::string_view pattern, utc_milliseconds time) {
  return std::vformat(pattern, std::make_format_args(time));
}

std::optional<std::chrono::sys_seconds> parse_utc(const std::string& text) {
  std::istringstream in{text};
  std::chrono::sys_seconds time;
  return in >> std::chrono::parse("%FT%T", time) ? std::optional{time} : std::nullopt;
}

std::optional<utc_milliseconds> parse_date_and_time(std::string text) {
  std::ranges::replace(text, ' ', 'T');
  if (text.ends_with('Z'))
    text.pop_back();
  for (const auto* pattern : {"%F", "%FT%R", "%FT%T", "%FT%R%Ez", "%FT%T%Ez", "%FT%R%z", "%FT%T%z"}) {
    std::istringstream in{text};
    if (std::chrono::sys_time<std::chrono::microseconds> time;
        in >> std::chrono::parse(pattern, time) && in.peek() == std::char_traits<char>::eof())
      return std::chrono::floor<std::chrono::milliseconds>(time);
  }
  return std::nullopt;
}

}  // namespace quorate::encoding
