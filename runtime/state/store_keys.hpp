// SPDX-License-Identifier: BSD-3-Clause
// Who owns which keys of a replica's store.
#pragma once

#include "actors/bytes.hpp"
#include "actors/store.hpp"

namespace quorate::store_keys {

inline constexpr std::string_view machine = "m";      ///< everything of the state machine
inline constexpr std::string_view applied = "a";      ///< where the replica stands
inline constexpr std::string_view cut = "c";          ///< a cuts::State
inline constexpr std::string_view epoch = "e";        ///< the record of the newest epoch
inline constexpr std::string_view first_epoch = "f";  ///< the first record of a shard that a split has made
inline constexpr std::string_view programs = "g";     ///< a wire::ProgramState
inline constexpr std::string_view outcome = "o";      ///< + index: outcomes of the commands of one batch
inline constexpr std::string_view placeholder = "p";  ///< only in a placeholder, see state_restore.hpp
inline constexpr std::string_view session = "s";      ///< + session id
inline constexpr std::string_view idempotent =
    "i";  ///< + key: what became of a client's command, see idempotency_table
inline constexpr std::string_view idempotent_order = "j";   ///< + number: their keys, below feature level 10
inline constexpr std::string_view idempotent_expiry = "h";  ///< when they expire, see key_expiry
inline constexpr std::string_view response_erasure = "r";   ///< an effect_wire::ResponseErasure
inline constexpr std::string_view shard_map = "k";          ///< in group 0, see runtime/shards/map_keys.hpp
inline constexpr std::string_view access = "u";  ///< users and what they may do, see runtime/access/rows.hpp

[[nodiscard]] inline std::string of(std::string_view prefix, std::uint64_t number) {
  std::string key{prefix};
  put_big(key, number);
  return key;
}

/// The end of a one-byte prefix's range.
[[nodiscard]] inline std::string end_of(std::string_view prefix) {
  std::string key{prefix};
  key.back() = static_cast<char>(key.back() + 1);
  return key;
}

}  // namespace quorate::store_keys
