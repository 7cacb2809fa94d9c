// SPDX-License-Identifier: BSD-3-Clause
// What a program needs to know about an error beside its code. Only people read the error's text.
#pragma once

#include "actors/payload.hpp"

#include <cstdint>

namespace quorate {

/// The numbers go over the wire. A receiver ignores those that it does not know.
enum class error_reason : std::uint8_t {
  none = 0,
  lagging = 1,            ///< this node is behind, so another one may serve
  overload = 2,           ///< commands wait for execution on all members
  query_deadline = 3,     ///< the query would take as long on any other node
  shard_was_split = 4,    ///< the shard's children continue the stream
  other_shard_count = 5,  ///< the request has named another number of shards than `error_detail::shards`
};

/// Within a process it is attached to the error's text, so it passes every part that forwards the text.
/// Between processes, a message with errors ends with one detail for each of them.
struct error_detail {
  error_reason reason = error_reason::none;
  std::uint32_t shards = 0;

  friend bool operator==(const error_detail&, const error_detail&) = default;
};

[[nodiscard]] inline payload with_detail(std::string text, error_detail detail) {
  return detail == error_detail{} ? payload{std::move(text)} : payload::with_note(std::move(text), detail);
}

inline void attach_detail(payload& error, error_detail detail) {
  if (detail != error_detail{})
    error = with_detail(std::string{error.view()}, detail);
}

[[nodiscard]] inline error_detail detail_of(const payload& error) {
  const auto* detail = error.note<error_detail>();
  return detail != nullptr ? *detail : error_detail{};
}

[[nodiscard]] inline bool has_reason(const payload& error, error_reason reason) {
  return detail_of(error).reason == reason;
}

}  // namespace quorate
