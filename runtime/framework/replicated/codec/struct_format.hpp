// SPDX-License-Identifier: BSD-3-Clause
// The stored format of values that are not Protobuf messages. It is part of the log, so it never changes.
//
//   size      a varint
//   integer   the sign in bit 0, then 6 bits of the magnitude and a continuation bit; the rest is a varint.
//             The magnitude of a negative number is its complement. Booleans are the integers 0 and 1.
//   float     an IEEE 754 double, little-endian
//   string    a size and the bytes
//   sequence  a size and the elements; the same for tuples, and for maps with their entries in byte order
//   object    the size of its fields, then the fields in byte order
//   field     its name and its value, each as a string; an absent field is left out
//   variant   a field whose value starts with the index of the alternative
//
// CAF's binary format is not used because it identifies fields by position, has no limit on nesting, and
// writes hash tables in an arbitrary order.
#pragma once

#include <cstddef>

namespace quorate::detail {

/// The maximum nesting of objects and sequences, which bounds the stack that decoding uses.
inline constexpr std::size_t struct_depth_max = 100;

}  // namespace quorate::detail
