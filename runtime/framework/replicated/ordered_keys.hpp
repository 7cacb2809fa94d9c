// SPDX-License-Identifier: BSD-3-Clause
// An encoding of map keys whose byte order equals the order of the keys.
#pragma once

#include <concepts>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

namespace quorate::detail {

/// Integers of all widths take a sign byte and eight big-endian bytes, so a key type can be widened.
void append_key_integer(std::string& out, bool negative, std::uint64_t bits);
/// Zero bytes are escaped and a terminator follows, so no encoded string is a prefix of another.
void append_key_string(std::string& out, std::string_view text);
/// Appends what the encodings of all strings that start with `text` start with.
void append_key_prefix(std::string& out, std::string_view text);

/// These consume their part of `in`. They throw std::runtime_error if the stored key has another type.
[[nodiscard]] std::uint64_t take_key_integer(std::string_view& in, std::int64_t min, std::uint64_t max);
[[nodiscard]] std::string take_key_string(std::string_view& in);

template <class Key>
concept composite_key = requires {
  std::tuple_size<Key>::value;
};

template <class Key>
void append_key(std::string& out, const Key& key) {
  if constexpr (std::same_as<Key, std::string>)
    append_key_string(out, key);
  else if constexpr (std::is_enum_v<Key>)
    append_key(out, static_cast<std::underlying_type_t<Key>>(key));
  else if constexpr (std::same_as<Key, char>)  // its signedness depends on the platform
    append_key(out, static_cast<unsigned char>(key));
  else if constexpr (std::signed_integral<Key>)
    append_key_integer(out, key < 0, static_cast<std::uint64_t>(std::int64_t{key}));
  else if constexpr (std::unsigned_integral<Key>)
    append_key_integer(out, false, key);
  else if constexpr (composite_key<Key>)
    std::apply([&](const auto&... part) { (append_key(out, part), ...); }, key);
  else
    static_assert(sizeof(Key) == 0,
                  "quorate: a key is a std::string, an integer, an enum, or a tuple of these");
}

template <class Key>
void take_key(std::string_view& in, Key& key) {
  if constexpr (std::same_as<Key, std::string>) {
    key = take_key_string(in);
  } else if constexpr (std::is_enum_v<Key>) {
    std::underlying_type_t<Key> number{};
    take_key(in, number);
    key = static_cast<Key>(number);
  } else if constexpr (std::integral<Key>) {
    using range = std::numeric_limits<std::conditional_t<std::same_as<Key, char>, unsigned char, Key>>;
    key = static_cast<Key>(take_key_integer(in, range::min(), range::max()));
  } else if constexpr (composite_key<Key>) {
    std::apply([&](auto&... part) { (take_key(in, part), ...); }, key);
  }
}

[[nodiscard]] std::string quoted_key(std::string_view text);

/// Returns the key as an error message shows it.
template <class Key>
[[nodiscard]] std::string key_text(const Key& key) {
  if constexpr (std::same_as<Key, std::string>) {
    return quoted_key(key);
  } else if constexpr (std::is_enum_v<Key>) {
    return key_text(static_cast<std::underlying_type_t<Key>>(key));
  } else if constexpr (std::integral<Key>) {
    return std::to_string(key);
  } else {
    std::string text;
    if constexpr (composite_key<Key>)
      std::apply(
          [&](const auto&... part) { (text.append(text.empty() ? "" : ", ").append(key_text(part)), ...); },
          key);
    return text;
  }
}

}  // namespace quorate::detail
