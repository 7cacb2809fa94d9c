// SPDX-License-Identifier: BSD-3-Clause
// The methods of HTTP, and sets of them.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// The methods of RFC 9110 and RFC 5789, in the order in which an Allow names them.
enum class http_method : std::uint8_t { get, head, post, put, patch, del, options, connect, trace };

/// Nothing where it is none of them; methods are told apart by case.
[[nodiscard]] std::optional<http_method> method_named(std::string_view text);
[[nodiscard]] std::string_view to_string(http_method method);

/// Some of the methods.
class method_set {
public:
  constexpr method_set() = default;
  constexpr method_set(std::initializer_list<http_method> list) {
    for (const auto method : list)
      bits_ |= bit(method);
  }
  [[nodiscard]] constexpr bool empty() const { return bits_ == 0; }
  [[nodiscard]] constexpr bool has(http_method method) const { return (bits_ & bit(method)) != 0; }
  [[nodiscard]] constexpr bool meets(method_set other) const { return (bits_ & other.bits_) != 0; }
  constexpr method_set& operator|=(method_set other) {
    bits_ |= other.bits_;
    return *this;
  }
  friend constexpr bool operator==(method_set, method_set) = default;

private:
  static constexpr std::uint16_t bit(http_method method) {
    return static_cast<std::uint16_t>(1u << static_cast<unsigned>(method));
  }
  std::uint16_t bits_ = 0;
};

/// What a resource that is made for these methods takes in all: HEAD where it takes GET, and OPTIONS.
[[nodiscard]] constexpr method_set with_implied(method_set methods) {
  if (methods.has(http_method::get))
    methods |= {http_method::head};
  methods |= {http_method::options};
  return methods;
}

/// "GET, HEAD, OPTIONS".
[[nodiscard]] std::string text(method_set methods);

}  // namespace quorate
