// SPDX-License-Identifier: BSD-3-Clause
// Version negotiation for the peer and client handshakes.
#pragma once

#include <caf/binary_deserializer.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>

namespace quorate {

/// The versions of a protocol that a program supports, both ends included.
struct version_range {
  std::uint32_t oldest = 0;
  std::uint32_t newest = 0;

  /// The range in a hello.
  template <class Hello>
  [[nodiscard]] static version_range of(const Hello& hello) {
    return {hello.version, std::max(hello.version, hello.version_max)};
  }

  /// The newest version that both sides support, if there is one. Both sides compute the same result.
  [[nodiscard]] std::optional<std::uint32_t> negotiate(version_range other) const {
    const auto best = std::min(newest, other.newest);
    return best >= std::max(oldest, other.oldest) ? std::optional{best} : std::nullopt;
  }

  /// "4" or "4 to 6".
  [[nodiscard]] std::string text() const {
    return std::to_string(oldest) + (newest > oldest ? " to " + std::to_string(newest) : "");
  }
};

/// Inspects a message whose last fields, `appended`, were added after a release. CAF ignores bytes that follow a message,
/// so older programs can read it; in their messages these fields are absent and keep their defaults.
/// \pre the message is the last value in its frame
template <class Inspector, class Message, class... Appended, class... Fields>
bool inspect_extended(Inspector& f, Message& message, std::tuple<Appended...> appended, Fields... fields) {
  return std::apply(
      [&](auto&... later) {
        if constexpr (std::is_same_v<Inspector, caf::binary_deserializer>)
          return f.object(message).fields(fields...) && ((f.remaining() == 0 || later(f)) && ...);
        else
          return f.object(message).fields(fields..., later...);
      },
      appended);
}

}  // namespace quorate
