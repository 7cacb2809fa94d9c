// SPDX-License-Identifier: BSD-3-Clause
// Tells a shard which keys a command's user may write.
#pragma once

#include "actors/access.hpp"
#include "actors/bytes.hpp"
#include "runtime/encoding/protobuf_wire.hpp"

#include <span>

/// The node that authorizes a keyspace's request has the rules, and the shard has the state. For a command whose keys depend on the state,
/// the node appends a Protobuf field to the body, which replaces any that the client has sent.
namespace quorate::writable_ranges {

inline constexpr std::uint32_t field = 101;

/// Format of the field: a byte that keeps it from being empty, and each range's two ends after their 4-byte lengths.
[[nodiscard]] inline std::string suffix_for(std::span<const access_need> ranges) {
  std::string value(1, '\0');
  for (const auto& range : ranges)
    for (const auto* end : {&range.from, &range.to}) {
      put_little(value, static_cast<std::uint32_t>(end->size()));
      value += *end;
    }
  std::string suffix;
  encoding::append_bytes(suffix, field, value);
  return suffix;
}

/// \pre `value`, the field's content, is not empty
[[nodiscard]] inline bool contain(std::string_view value, std::string_view key) {
  for (byte_reader in{value.substr(1)}; !in.at_end();) {
    const auto from = in.take(in.little<std::uint32_t>());
    const auto to = in.take(in.little<std::uint32_t>());
    if (!in.ok())
      return false;
    if (from <= key && (to.empty() || key < to))
      return true;
  }
  return false;
}

}  // namespace quorate::writable_ranges
