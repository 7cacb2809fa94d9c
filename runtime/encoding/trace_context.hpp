// SPDX-License-Identifier: BSD-3-Clause
// Who else wants to know where a request's time goes (https://www.w3.org/TR/trace-context/).
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

struct trace_context {
  std::string trace;   ///< 32 hexadecimal digits
  std::string parent;  ///< 16: the caller's span
  bool sampled = false;
};

/// What the field traceparent says; nothing where it is malformed, which counts as if it were not there.
[[nodiscard]] inline std::optional<trace_context> read_traceparent(std::string_view field) {
  const auto is_hexadecimal = [](std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
  };
  const auto is_zero = [](std::string_view text) {
    return text.find_first_not_of('0') == std::string_view::npos;
  };
  // 00-<32>-<16>-<2>; later versions may have more behind that.
  if (field.size() < 55 || field[2] != '-' || field[35] != '-' || field[52] != '-' ||
      field.starts_with("ff") || (field.size() > 55 && (field.starts_with("00") || field[55] != '-')))
    return std::nullopt;
  const auto trace = field.substr(3, 32);
  const auto parent = field.substr(36, 16);
  const auto flags = field.substr(53, 2);
  if (!is_hexadecimal(field.substr(0, 2)) || !is_hexadecimal(trace) || !is_hexadecimal(parent) ||
      !is_hexadecimal(flags) || is_zero(trace) || is_zero(parent))
    return std::nullopt;
  const auto last = flags[1] <= '9' ? flags[1] - '0' : flags[1] - 'a' + 10;
  return trace_context{std::string{trace}, std::string{parent}, (last & 1) != 0};
}

}  // namespace quorate
