// SPDX-License-Identifier: BSD-3-Clause
// Who else wants to know where a request's time goes (https://www.w3.org/TR/trace-context/).
#pragma once

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>

namespace quorate {

struct trace_context {
  std::string trace;   ///< 32 hexadecimal digits
  std::string parent;  ///< 16: the caller's span
  bool sampled = false;
  bool is_random = false;  ///< the flag which says that the trace's ID is
  std::string state = {};  ///< tracestate
};

inline constexpr std::size_t tracestate_bytes_max = 512;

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
  return trace_context{std::string{trace}, std::string{parent}, (last & 1) != 0, (last & 2) != 0};
}

/// Returns the entries of a tracestate that fit into `tracestate_bytes_max`: long ones go first, then the last ones. Returns none if it is
/// not printable ASCII.
[[nodiscard]] inline std::string limited_tracestate(std::string_view field) {
  constexpr std::size_t long_entry_bytes = 128;
  std::string state;
  for (const auto part : std::views::split(field, ',')) {
    std::string_view entry{part};
    entry.remove_prefix(std::min(entry.find_first_not_of(" \t"), entry.size()));
    entry = entry.substr(0, entry.find_last_not_of(" \t") + 1);
    if (std::ranges::any_of(entry, [](char c) { return c < ' ' || c > '~'; }))
      return {};
    if (entry.empty() || (field.size() > tracestate_bytes_max && entry.size() > long_entry_bytes))
      continue;
    if (state.size() + (state.empty() ? 0 : 1) + entry.size() > tracestate_bytes_max)
      break;
    state.append(state.empty() ? "" : ",").append(entry);
  }
  return state;
}

/// Reads both headers. A tracestate counts only with a valid traceparent.
[[nodiscard]] inline std::optional<trace_context> read_trace_context(std::string_view traceparent,
                                                                     std::string_view tracestate) {
  auto context = read_traceparent(traceparent);
  if (context)
    context->state = limited_tracestate(tracestate);
  return context;
}

}  // namespace quorate
