// SPDX-License-Identifier: BSD-3-Clause
// Recognizes the commands that an overloaded shard still admits, so that overload costs no client its lock.
#pragma once

#include "actors/service.hpp"
#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate {

/// Whether a command, which begins with its scope, renews or revokes a lease and does nothing else.
[[nodiscard]] inline bool is_lease_upkeep(std::string_view scoped_command) {
  // The fields of kvs::msg::Command.
  constexpr std::uint32_t revoke = 6;
  constexpr std::uint32_t keep_alive = 7;
  constexpr std::uint32_t lease_key = 100;
  const auto body = split_scope(scoped_command).value_or(scoped_body{}).body;
  encoding::field_reader in{body.substr(body.starts_with(static_cast<char>(key_value_service)) ? 1 : 0)};
  return in.next() && (in.field() == revoke || in.field() == keep_alive) && in.next() &&
         in.field() == lease_key && !in.next() && !in.malformed();
}

}  // namespace quorate
