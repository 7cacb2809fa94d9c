// SPDX-License-Identifier: BSD-3-Clause
// The keys of the shard map in group 0's store.
#pragma once

#include "actors/bytes.hpp"
#include "actors/ids.hpp"

#include <string>
#include <string_view>

namespace quorate::map_keys {

inline constexpr std::string_view all = "k";  ///< store_keys::shard_map
inline constexpr std::string_view end = "l";
inline constexpr std::string_view head = "kh";      ///< shards::Head
inline constexpr std::string_view keyspace = "kk";  ///< + name: shards::Keyspace
inline constexpr std::string_view name = "kn";      ///< + name: it was used
inline constexpr std::string_view row = "kr";       ///< + group: shards::Shard
inline constexpr std::string_view replaced = "kx";  ///< + group: a restore replaced it
inline constexpr std::string_view epoch = "e";      ///< store_keys::epoch, which identifies the history

[[nodiscard]] inline std::string of(std::string_view prefix, std::string_view keyspace_name) {
  return std::string{prefix}.append(keyspace_name);
}

[[nodiscard]] inline std::string of(std::string_view prefix, group_id group) {
  std::string key{prefix};
  put_big(key, group.value);
  return key;
}

}  // namespace quorate::map_keys
