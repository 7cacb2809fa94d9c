// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/json_text.hpp"

#include "actors/utf8_prefix.hpp"
#include "runtime/encoding/utf8.hpp"

#include <array>
#include <charconv>
#include <cstring>

namespace quorate {

namespace {

constexpr std::size_t shown_bytes_max = 64;

std::uint8_t byte_at(std::string_view text, std::size_t at) {
  return static_cast<std::uint8_t>(text[at]);
}

void append_escaped(std::string& out, char c) {
  static constexpr std::string_view digits = "0123456789abcdef";
  switch (c) {
  case '"':
    out += "\\\"";
    return;
  case '\\':
    out += "\\\\";
    return;
  case '\n':
    out += "\\n";
    return;
  case '\r':
    out += "\\r";
    return;
  case '\t':
    out += "\\t";
    return;
  default:
    out += "\\u00";
    out += digits[static_cast<std::uint8_t>(c) >> 4];
    out += digits[static_cast<std::uint8_t>(c) & 15];
  }
}

}  // namespace

bool is_utf8(std::string_view text) {
  return encoding::is_well_formed_utf8(text);
}

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  std::size_t plain = 0;  // what is before it has been appended
  std::size_t at = 0;
  const auto flush = [&] { out.append(text, plain, at - plain); };
  while (at < text.size()) {
    const auto c = byte_at(text, at);
    if (c >= 0x20 && c < 0x7f && c != '"' && c != '\\') {
      ++at;
      continue;
    }
    const auto length = encoding::first_character(text.substr(at)).bytes;
    if (length > 1) {
      at += length;
      continue;
    }
    flush();
    if (length == 0)
      out += "\xef\xbf\xbd";
    else
      append_escaped(out, text[at]);
    plain = ++at;
  }
  flush();
  out += '"';
}

void append_number(std::string& out, std::uint64_t value) {
  std::array<char, 20> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  out.append(digits.data(), end);
}

std::string in_quotes(std::string_view text) {
  return "\"" + std::string{utf8_prefix(text, shown_bytes_max)} +
         (text.size() > shown_bytes_max ? "...\"" : "\"");
}

}  // namespace quorate
