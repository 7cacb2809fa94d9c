// SPDX-License-Identifier: BSD-3-Clause
// The place in a sampled trace that a command, a message, an event or a run carries.
#pragma once

#include "runtime/encoding/trace_context.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Stored format: the trace's ID (16 bytes), the ID of the span that has caused it (8), and the number of handlers before it (2).
/// An empty string stands for no trace, and the functions return one for any other size.
namespace trace_link {

inline constexpr std::size_t bytes = 26;
/// A trace ends after so many handlers in a row, so that a periodic timer does not continue it for ever.
inline constexpr std::uint16_t depth_max = 1'000;

/// Empty unless it is sampled.
[[nodiscard]] std::string of(const trace_context& context);
/// Returns the link from the span with this ID, whose parent is `cause`. Its depth does not exceed `depth_max`.
[[nodiscard]] std::string below(std::string_view cause, std::uint64_t span);
/// Whether a handler with this cause has a span.
[[nodiscard]] bool continues(std::string_view link);

/// These two return hexadecimal digits.
[[nodiscard]] std::string trace_id(std::string_view link);
[[nodiscard]] std::string span_id(std::string_view link);
/// Returns the value of the W3C header.
[[nodiscard]] std::string traceparent(std::string_view link);

}  // namespace trace_link

}  // namespace quorate
