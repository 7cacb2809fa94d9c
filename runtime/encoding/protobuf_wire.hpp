// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes Protobuf's wire format in place, so that keys and values are copied only once.
// Source: https://protobuf.dev/programming-guides/encoding/
#pragma once

#include "runtime/encoding/varint.hpp"

namespace quorate::encoding {

/// Appends an integer, enum or bool field unless it is 0.
template <class Integer>
void append_number(std::string& out, std::uint32_t field, Integer value) {
  if (value == Integer{})
    return;
  append_varint(out, std::uint64_t{field} << 3);
  append_varint(out, static_cast<std::uint64_t>(value));
}

/// Appends the tag and length of a field whose `size` bytes follow.
inline void append_length(std::string& out, std::uint32_t field, std::size_t size) {
  append_varint(out, std::uint64_t{field} << 3 | 2);
  append_varint(out, size);
}

/// Appends a bytes or message field, even if it is empty.
inline void append_bytes(std::string& out, std::uint32_t field, std::string_view bytes) {
  append_length(out, field, bytes.size());
  out.append(bytes);
}

/// Appends a message field whose content `write()` appends to `out`.
template <class Write>
void append_message(std::string& out, std::uint32_t field, Write write) {
  append_length(out, field, 0);
  const auto begin = out.size();
  write();
  const auto size = out.size() - begin;
  if (size < 0x80) {
    out[begin - 1] = static_cast<char>(size);
    return;
  }
  std::string length;
  append_varint(length, size);
  out.replace(begin - 1, 1, length);
}

/// Iterates over the fields of a message. Groups count as malformed.
class field_reader {
public:
  explicit field_reader(std::string_view message) : rest_(message) {}

  /// Moves to the next field. Returns false at the end, and if the message is `malformed`.
  [[nodiscard]] bool next() {
    if (rest_.empty())
      return false;
    const auto* const begin = rest_.data();
    if (!read_field()) {
      malformed_ = true;
      rest_ = {};
      return false;
    }
    whole_ = {begin, static_cast<std::size_t>(rest_.data() - begin)};
    return true;
  }

  [[nodiscard]] bool malformed() const { return malformed_; }
  [[nodiscard]] std::uint32_t field() const { return static_cast<std::uint32_t>(tag_ >> 3); }
  [[nodiscard]] bool is_number() const { return (tag_ & 7) == 0; }
  [[nodiscard]] bool is_bytes() const { return (tag_ & 7) == 2; }
  /// 0 unless the field is a varint.
  [[nodiscard]] std::int64_t number() const { return is_number() ? static_cast<std::int64_t>(value_) : 0; }
  /// Empty unless the field has a length.
  [[nodiscard]] std::string_view bytes() const {
    return is_bytes() ? whole_.substr(whole_.size() - value_) : std::string_view{};
  }
  /// The field with its tag.
  [[nodiscard]] std::string_view whole() const { return whole_; }

private:
  bool read_field() {
    if (!take_varint(rest_, tag_) || tag_ < 8 || tag_ > UINT32_MAX)
      return false;
    switch (tag_ & 7) {
    case 0:
      return take_varint(rest_, value_);
    case 1:
      return skip(8);
    case 2:
      return take_varint(rest_, value_) && skip(value_);
    case 5:
      return skip(4);
    default:
      return false;
    }
  }

  bool skip(std::uint64_t size) {
    if (size > rest_.size())
      return false;
    rest_.remove_prefix(size);
    return true;
  }

  std::string_view rest_;
  std::string_view whole_;
  std::uint64_t tag_ = 0;
  std::uint64_t value_ = 0;
  bool malformed_ = false;
};

/// The last value of an integer field; 0 if it is absent.
[[nodiscard]] inline std::int64_t number_in(std::string_view message, std::uint32_t field) {
  std::int64_t value = 0;
  for (field_reader in{message}; in.next();)
    if (in.field() == field)
      value = in.number();
  return value;
}

/// The last value of a bytes or message field; empty if it is absent.
[[nodiscard]] inline std::string_view bytes_in(std::string_view message, std::uint32_t field) {
  std::string_view value;
  for (field_reader in{message}; in.next();)
    if (in.field() == field)
      value = in.bytes();
  return value;
}

}  // namespace quorate::encoding
