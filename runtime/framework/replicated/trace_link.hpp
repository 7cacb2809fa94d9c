// SPDX-License-Identifier: BSD-3-Clause
// The place in a trace that a command, a message, an event or a run carries.
#pragma once

#include "runtime/encoding/trace_context.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Stored format: the trace's ID (16 bytes), the ID of the span that has caused it (8), and the number of handlers before it (2). Unless
/// the trace is sampled and has no other flag or state, its W3C flags (1) and its tracestate follow.
/// An empty string stands for no trace, and the functions return one for any link that is too short.
namespace trace_link {

inline constexpr std::size_t basic_bytes = 26;
/// The feature level from which a link can be longer than that.
inline constexpr std::uint32_t whole_context_level = 10;
/// A trace ends after so many handlers in a row, so that a periodic timer does not continue it for ever.
inline constexpr std::uint16_t depth_max = 1'000;

[[nodiscard]] std::string of(const trace_context& context);
/// Returns what is left of a link below `whole_context_level`.
[[nodiscard]] std::string_view basic_part(std::string_view link);
/// Returns the link from the span with this ID, whose parent is `cause`. Its depth does not exceed `depth_max`. An unsampled trace gets no
/// spans, so its link keeps the caller's.
[[nodiscard]] std::string below(std::string_view cause, std::uint64_t span);
/// Whether a handler with this cause passes it on.
[[nodiscard]] bool continues(std::string_view link);
[[nodiscard]] bool is_sampled(std::string_view link);

/// These two return hexadecimal digits.
[[nodiscard]] std::string trace_id(std::string_view link);
[[nodiscard]] std::string span_id(std::string_view link);
/// These two return the values of the W3C headers.
[[nodiscard]] std::string traceparent(std::string_view link);
[[nodiscard]] std::string tracestate(std::string_view link);

}  // namespace trace_link

}  // namespace quorate
