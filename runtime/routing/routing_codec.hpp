// SPDX-License-Identifier: BSD-3-Clause
// The wire format of the routing messages.
#pragma once

#include "runtime/routing/router_messages.hpp"

#include <string>

namespace quorate {

[[nodiscard]] std::string encode_routing(const shard_calls& message);
[[nodiscard]] std::string encode_routing(const shard_replies& message);
[[nodiscard]] std::string encode_routing(const routes_reply& message);

/// Returns false if the bytes, which may be anything, are not such a message. Its payloads share `bytes`.
/// Trailing bytes are ignored, so that later versions can append fields.
[[nodiscard]] bool decode_routing(const payload& bytes, shard_calls& message);
[[nodiscard]] bool decode_routing(const payload& bytes, shard_replies& message);
[[nodiscard]] bool decode_routing(const payload& bytes, routes_reply& message);

/// A message travels as one string: field by field, serialization would cost as much as routing.
template <class Inspector, class Message>
requires one_of<Message, shard_calls, shard_replies, routes_reply>
bool inspect(Inspector& f, Message& x) {
  if constexpr (Inspector::is_loading) {
    payload bytes;
    return inspect(f, bytes) && decode_routing(bytes, x);
  } else {
    const auto bytes = f.has_human_readable_format() ? text(x) : encode_routing(x);
    return f.value(std::string_view{bytes});
  }
}

template <class Inspector>
bool inspect(Inspector& f, routes_request& x) {
  return f.object(x).fields(f.field("client", x.client), f.field("id", x.id), f.field("keyspace", x.keyspace),
                            f.field("current", x.current));
}

}  // namespace quorate
