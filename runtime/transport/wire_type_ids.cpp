// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/wire_type_ids.hpp"

#include "actors/shell/type_ids.hpp"

namespace quorate {

caf::type_id_t exchanged_type_id(caf::type_id_t id) {
  constexpr int distance = first_internal_type_id - caf::first_custom_type_id;
  if (id >= caf::first_custom_type_id && id < caf::first_custom_type_id + internal_type_id_count)
    return static_cast<caf::type_id_t>(id + distance);
  if (id >= first_internal_type_id && id < first_internal_type_id + internal_type_id_count)
    return static_cast<caf::type_id_t>(id - distance);
  return id;
}

void exchange_type_ids(const frame_head& head, std::span<caf::byte> payload) {
  // The payload has the number of forwarding stages, the number of values, and a big-endian ID for each value.
  // CAF writes a number below 128 as one byte.
  if (head.operation != direct_message || payload.size() < 2)
    return;
  const auto byte_at = [&](std::size_t at) { return static_cast<std::size_t>(payload[at]); };
  if (byte_at(0) != 0 || byte_at(1) > 127)
    return;
  for (std::size_t at = 2; at < 2 + 2 * byte_at(1) && at + 1 < payload.size(); at += 2) {
    const auto id = exchanged_type_id(static_cast<caf::type_id_t>(byte_at(at) << 8 | byte_at(at + 1)));
    payload[at] = static_cast<caf::byte>(id >> 8);
    payload[at + 1] = static_cast<caf::byte>(id & 0xff);
  }
}

}  // namespace quorate
