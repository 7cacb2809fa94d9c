// SPDX-License-Identifier: BSD-3-Clause
// Where users, roles and tokens stand in a replica's store.
#pragma once

#include "actors/bytes.hpp"

#include <string>
#include <string_view>

namespace quorate::access_rows {

inline constexpr std::string_view all = "u";          ///< store_keys::access
inline constexpr std::string_view removal = "ud";     ///< + name; see access_rules::last_removal_of
inline constexpr std::string_view etcd_users = "ue";  ///< see access_rules::adopt_etcd_users
inline constexpr std::string_view judged = "uj";
inline constexpr std::string_view role = "ur";   ///< + name
inline constexpr std::string_view token = "ut";  ///< + number
inline constexpr std::string_view user = "uu";   ///< + name
inline constexpr std::string_view version = "uv";
/// + number, ascending: what has changed. Behind all others, so that they are read without it.
inline constexpr std::string_view past = "uz";
inline constexpr std::string_view end = "v";

[[nodiscard]] inline std::string named(std::string_view kind, std::string_view name) {
  return std::string{kind}.append(name);
}
[[nodiscard]] inline std::string numbered(std::string_view kind, std::uint64_t number) {
  std::string key{kind};
  put_big(key, number);
  return key;
}
[[nodiscard]] inline std::string past_key(std::uint64_t number) {
  return numbered(past, number);
}

}  // namespace quorate::access_rows
