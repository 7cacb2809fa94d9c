// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/ordered_keys.hpp"

#include "actors/wording.hpp"

#include "actors/bytes.hpp"

#include <stdexcept>

namespace quorate::detail {

namespace {

constexpr char escaped_zero = '\xff';
constexpr char string_end = '\x01';

[[noreturn]] void throw_wrong_key() {
  throw std::runtime_error{"a stored key does not have the key type of the map"};
}

}  // namespace

void append_key_integer(std::string& out, bool negative, std::uint64_t bits) {
  out.push_back(negative ? 'n' : 'p');
  put_big(out, bits);
}

void append_key_prefix(std::string& out, std::string_view text) {
  for (auto zero = text.find('\0'); zero != std::string_view::npos; zero = text.find('\0')) {
    out.append(text.substr(0, zero + 1)).push_back(escaped_zero);
    text.remove_prefix(zero + 1);
  }
  out.append(text);
}

void append_key_string(std::string& out, std::string_view text) {
  append_key_prefix(out, text);
  out.push_back('\0');
  out.push_back(string_end);
}

std::uint64_t take_key_integer(std::string_view& in, std::int64_t min, std::uint64_t max) {
  byte_reader reader{in};
  const auto sign = reader.take(1);
  const auto bits = reader.big<std::uint64_t>();
  const auto fits = sign == "n" ? static_cast<std::int64_t>(bits) >= min : sign == "p" && bits <= max;
  if (!reader.ok() || !fits)
    throw_wrong_key();
  in = reader.take(reader.left());
  return bits;
}

std::string take_key_string(std::string_view& in) {
  std::string text;
  for (;;) {
    const auto zero = in.find('\0');
    if (zero == std::string_view::npos || zero + 1 == in.size())
      throw_wrong_key();
    const auto marker = in[zero + 1];
    text += in.substr(0, zero);
    in.remove_prefix(zero + 2);
    if (marker == string_end)
      return text;
    if (marker != escaped_zero)
      throw_wrong_key();
    text.push_back('\0');
  }
}

std::string quoted_key(std::string_view text) {
  return quoted(text);
}

}  // namespace quorate::detail
