// SPDX-License-Identifier: BSD-3-Clause
// The notice that a query is still running, which keeps its caller from sending it to another node.
//
// A notice travels like the query's result, under the query's ID with one bit set. No query has such an ID, so
// callers of older releases ignore it. Notices may be lost or late; the caller then only repeats the query.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/error_detail.hpp"

#include <chrono>

namespace quorate::query_notice {

/// The first notice comes well before the shortest timeout of a caller.
inline constexpr duration first_after = std::chrono::milliseconds{10};
inline constexpr duration repeated_every = std::chrono::milliseconds{400};
/// How long the caller waits after a notice.
inline constexpr duration valid_for = std::chrono::seconds{2};

/// The code of a notice, and the error of a query that is still running at its deadline.
inline constexpr errc code = errc::overloaded;
/// Releases up to 0.5 recognize that error by this text, which therefore must not change.
inline constexpr std::string_view deadline_text =
    "the query was still running, or waiting for a thread, at its deadline; raise the timeout, or read less "
    "at a time";

[[nodiscard]] inline payload deadline_error() {
  return with_detail(std::string{deadline_text}, {error_reason::query_deadline});
}

/// The only edge whose requests get notices: that of the C++ clients, which repeat queries.
inline constexpr edge_id receiving_edge{255};

/// The highest bit below a token's edge.
inline constexpr std::uint64_t id_bit = std::uint64_t{1} << 55;

[[nodiscard]] constexpr token id_for(token query) {
  return token{query.value | id_bit};
}
[[nodiscard]] constexpr bool is_notice(token id) {
  return (id.value & id_bit) != 0;
}
/// The ID of the query that a result or a notice belongs to.
[[nodiscard]] constexpr token query_of(token id) {
  return token{id.value & ~id_bit};
}

}  // namespace quorate::query_notice
