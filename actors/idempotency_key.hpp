// SPDX-License-Identifier: BSD-3-Clause
// The forms of idempotency keys, on which clients, ports and replicas agree.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// From this feature level on, keys last for a time. Below it, a group keeps a number of them.
inline constexpr std::uint32_t timed_keys_level = 10;

}  // namespace quorate

/// In a command, a key is its owner's name, a line break and the client's text. An *automatic* key is one that a client has made for its
/// own retries of one call. It is needed only for minutes, so it counts against no limit.
namespace quorate::idempotency_key {

inline constexpr std::string_view automatic_prefix = "quorate-auto:";

/// How long a group remembers a caller's key, and an automatic one, at the least. Changing them needs a new feature level.
inline constexpr std::uint64_t kept_ms = 24 * 3'600'000;
inline constexpr std::uint64_t automatic_kept_ms = 15 * 60'000;

/// A port puts this before the owner's name if the request shows the key to be automatic, although its text does not.
inline constexpr char automatic_mark = '\x01';

/// `made_ms` counts from 1970, and lets a group refuse a copy that arrives after the key was forgotten. A client passes 0 after
/// such a refusal of its first attempt, which means that its clock is slow.
[[nodiscard]] inline std::string automatic(std::uint64_t made_ms, std::string_view random) {
  return std::string{automatic_prefix}.append(std::to_string(made_ms)).append(":").append(random);
}

/// Returns when an automatic key was made, or 0 if it does not say. Returns nothing for a caller's key. `text` lacks the owner.
[[nodiscard]] inline std::optional<std::uint64_t> time_of_automatic(std::string_view text) {
  if (text.starts_with(automatic_prefix)) {
    std::uint64_t made_ms = 0;
    std::from_chars(text.data() + automatic_prefix.size(), text.data() + text.size(), made_ms);
    return made_ms;
  }
  // The C++ client of 0.6.0 writes two random numbers of 64 bits.
  constexpr std::string_view settled = "settle-";
  constexpr std::size_t settled_bytes_min = 38;
  const auto is_numeral = [](char c) { return c == '-' || (c >= '0' && c <= '9'); };
  if (text.starts_with(settled) && text.size() >= settled_bytes_min &&
      std::ranges::all_of(text.substr(settled.size()), is_numeral))
    return 0;
  return std::nullopt;
}

}  // namespace quorate::idempotency_key
