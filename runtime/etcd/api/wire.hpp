// SPDX-License-Identifier: BSD-3-Clause
// Protobuf's wire format as the etcd port uses it.
#pragma once

#include "runtime/encoding/protobuf_wire.hpp"

namespace quorate::etcd {

using encoding::append_bytes;
using encoding::append_length;
using encoding::append_message;
using encoding::append_number;
using encoding::append_varint;
using encoding::bytes_in;
using encoding::field_reader;
using encoding::number_in;
using encoding::varint_size;

/// Appends a serialized kvs::msg::KeyValue as etcd's KeyValue, without the fields from 100 on.
/// \pre its fields are in ascending order, as the store writes them
inline void append_key_value(std::string& out, std::uint32_t field, std::string_view stored) {
  std::size_t size = 0;
  for (field_reader in{stored}; in.next() && in.field() < 100;)
    size += in.whole().size();
  append_bytes(out, field, stored.substr(0, size));
}

}  // namespace quorate::etcd
