// SPDX-License-Identifier: BSD-3-Clause
// The stored format of values that are not Protobuf messages. It is part of the log, so it never changes.
//
//   size      a varint
//   integer   the sign in bit 0, then 6 bits of the magnitude and a continuation bit; the rest is a varint.
//             The magnitude of a negative number is its complement. Booleans are the integers 0 and 1.
//   float     an IEEE 754 double, little-endian
//   string    a size and the bytes
//   sequence  a size and the elements; the same for tuples, and for maps with their entries in the byte order
//             of their keys. Equal keys keep their order; below feature level 10, their values decide.
//   object    the size of its fields, then the fields in byte order
//   field     its name and its value, each as a string; an absent field is left out
//   variant   a field whose value starts with the index of the alternative
//
// A field or a stored value whose type has been converted begins with a generation tag. No value of any type begins like
// that, so a program that lacks the conversion fails to read it.
//
// CAF's binary format is not used because it identifies fields by position, has no limit on nesting, and
// writes hash tables in an arbitrary order.
#pragma once

#include "runtime/encoding/varint.hpp"

#include <bit>
#include <optional>

namespace quorate::struct_format {

/// The maximum nesting of objects and sequences, which bounds the stack that decoding uses.
inline constexpr std::size_t depth_max = 100;

/// A zero that is longer than necessary, and an impossible size.
inline constexpr std::string_view generation_lead{"\x80\0\xff\xff\xff\xff\xff\xff\xff", 9};
inline constexpr std::size_t generations_max = 100;

/// \pre 0 < generation <= generations_max
[[nodiscard]] inline std::string generation_tag(std::size_t generation) {
  return std::string{generation_lead} + static_cast<char>(generation);
}

// Each of these removes its part from the front of `in`, and returns nothing if that is malformed.

/// Returns 0 if there is no tag.
[[nodiscard]] inline std::size_t take_generation(std::string_view& in) {
  if (in.size() <= generation_lead.size() || !in.starts_with(generation_lead))
    return 0;
  const auto generation = static_cast<std::uint8_t>(in[generation_lead.size()]);
  in.remove_prefix(generation_lead.size() + 1);
  return generation;
}

/// Refuses a number of more than 64 bits.
[[nodiscard]] inline std::optional<std::uint64_t> take_number(std::string_view& in) {
  const auto bytes = in;
  constexpr auto longest = encoding::varint_bytes_max;
  std::uint64_t number = 0;
  if (!encoding::take_varint(in, number) || (bytes.size() - in.size() == longest && bytes[longest - 1] > 1))
    return std::nullopt;
  return number;
}

/// Every element takes at least one byte, so a size above the rest of the input is malformed.
[[nodiscard]] inline std::optional<std::size_t> take_size(std::string_view& in) {
  auto size = take_number(in);
  if (!size || *size > in.size())
    return std::nullopt;
  return *size;  // NOLINT(bugprone-optional-value-conversion): GCC keeps a copied optional in memory
}

[[nodiscard]] inline std::optional<std::string_view> take_bytes(std::string_view& in) {
  auto size = take_size(in);
  if (!size)
    return std::nullopt;
  const std::string_view bytes{in.data(), *size};
  in.remove_prefix(*size);
  return bytes;
}

struct integer {
  bool is_negative = false;
  std::uint64_t magnitude = 0;

  [[nodiscard]] std::uint64_t bits() const { return is_negative ? ~magnitude : magnitude; }
};

[[nodiscard]] inline std::optional<integer> take_integer(std::string_view& in) {
  if (in.empty())
    return std::nullopt;
  const std::uint64_t first = static_cast<std::uint8_t>(in.front());
  in.remove_prefix(1);
  const auto high = first >= 0x80 ? take_number(in) : 0;
  if (!high || *high >> 58 != 0)
    return std::nullopt;
  return integer{(first & 1) != 0, *high << 6 | (first >> 1 & 0x3f)};
}

[[nodiscard]] inline std::optional<double> take_real(std::string_view& in) {
  std::uint64_t bits = 0;
  if (in.size() < sizeof bits)
    return std::nullopt;
  for (std::size_t index = 0; index < sizeof bits; ++index)
    bits |= std::uint64_t{static_cast<std::uint8_t>(in[index])} << (8 * index);
  in.remove_prefix(sizeof bits);
  return std::bit_cast<double>(bits);
}

/// Whether a `float` holds this number exactly.
[[nodiscard]] inline bool fits_float(double number) {
  return number != number || static_cast<float>(number) == number;
}

struct field {
  std::string_view name;
  std::string_view value;
};

[[nodiscard]] inline std::optional<field> take_field(std::string_view& in) {
  // GCC keeps a const or copied std::optional in memory, which makes this several times slower.
  auto name = take_bytes(in);
  if (!name)
    return std::nullopt;
  auto value = take_bytes(in);
  if (!value)
    return std::nullopt;
  return field{*name, *value};
}

inline void append_bytes(std::string& out, std::string_view bytes) {
  encoding::append_varint(out, bytes.size());
  out += bytes;
}

}  // namespace quorate::struct_format
