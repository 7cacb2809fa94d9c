// SPDX-License-Identifier: BSD-3-Clause
// Fixed-size little- and big-endian numbers in byte strings, and a reader that cannot run past the end.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace quorate {

namespace detail {

/// Converts between this machine's byte order and `Order`, either way.
template <std::endian Order, class UInt>
[[nodiscard]] constexpr UInt in_order(UInt value) {
  static_assert(sizeof(UInt) <= sizeof(std::uint64_t));
  if constexpr (Order == std::endian::native)
    return value;
  else
    return static_cast<UInt>(__builtin_bswap64(static_cast<std::uint64_t>(value)) >> (64 - 8 * sizeof(UInt)));
}

template <class... UInts>
inline void put_raw(std::string& out, UInts... values) {
  char raw[(sizeof(UInts) + ...)];
  auto* at = raw;
  ((std::memcpy(at, &values, sizeof values), at += sizeof values), ...);
  out.append(raw, sizeof raw);
}

}  // namespace detail

/// Appends the values in turn, little-endian. Several cost as much as one.
template <class... UInts>
void put_little(std::string& out, UInts... values) {
  detail::put_raw(out, detail::in_order<std::endian::little>(values)...);
}

/// Appends `value`, big-endian, so that byte order is number order: for keys.
template <class UInt>
void put_big(std::string& out, UInt value) {
  detail::put_raw(out, detail::in_order<std::endian::big>(value));
}

/// The key of a number in an ordered store: eight bytes, big-endian.
[[nodiscard]] inline std::string ordered_key(std::uint64_t value) {
  std::string out;
  put_big(out, value);
  return out;
}

/// Reads numbers and texts from bytes that may be anything. After the first short read `ok()` is false for
/// ever, and everything read from then on is zero or empty.
class byte_reader {
public:
  explicit byte_reader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  [[nodiscard]] std::size_t left() const { return rest_.size(); }

  template <class UInt>
  [[nodiscard]] UInt little() {
    return detail::in_order<std::endian::little>(raw<UInt>());
  }

  template <class UInt>
  [[nodiscard]] UInt big() {
    return detail::in_order<std::endian::big>(raw<UInt>());
  }

  [[nodiscard]] std::string_view take(std::size_t n) {
    if (!ok_ || rest_.size() < n) {
      ok_ = false;
      return {};
    }
    const auto result = rest_.substr(0, n);
    rest_.remove_prefix(n);
    return result;
  }

private:
  template <class UInt>
  [[nodiscard]] UInt raw() {
    UInt value = 0;
    if (const auto bytes = take(sizeof value); !bytes.empty())
      std::memcpy(&value, bytes.data(), sizeof value);
    return value;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace quorate
