// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/utc_time.hpp"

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

}  // namespace quorate::encoding
