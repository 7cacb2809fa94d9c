// SPDX-License-Identifier: BSD-3-Clause
// A shard's number means something only together with the keyspace's number of shards.
// Internal header: it may change in any release.
#pragma once

#include "actors/errors.hpp"
#include "actors/wording.hpp"

#include <charconv>
#include <cstdint>
#include <string>

namespace quorate {

/// The reason with which a sealed parent ends its streams. Their code is `moved`.
inline constexpr std::string_view shard_was_split = "the shard was split; its children continue the stream";

/// Returns the refusal of a request that has named the count `named` (0: none) instead of `shards`.
[[nodiscard]] inline failure other_shard_count(std::string_view keyspace, std::uint32_t named,
                                               std::uint32_t shards) {
  const auto count = std::to_string(shards);
  return {errc::precondition_failed,
          "keyspace " + quorate::quoted(keyspace) + " has " + count + (shards == 1 ? " shard" : " shards") +
              (named == 0 ? " since it was split, so a shard's number alone is ambiguous"
                          : ", not " + std::to_string(named)) +
              "; the request was not executed. Choose the shard among these, and name the count: shards=" +
              count};
}

/// Checks the count that a request names with a shard. Only a keyspace that was never split accepts 0, which is none.
[[nodiscard]] inline status check_shard_count(std::string_view keyspace, std::uint32_t named,
                                              std::uint32_t shards, std::uint32_t split_from) {
  if (named == shards || (named == 0 && split_from == 0))
    return {};
  return other_shard_count(keyspace, named, shards);
}

/// Returns the current count if the error is from `other_shard_count`, and otherwise 0.
[[nodiscard]] inline std::uint32_t shard_count_in(errc code, std::string_view why) {
  constexpr std::string_view mark = "name the count: shards=";
  const auto at = code == errc::precondition_failed ? why.rfind(mark) : std::string_view::npos;
  std::uint32_t shards = 0;
  if (at != std::string_view::npos)
    std::from_chars(why.data() + at + mark.size(), why.data() + why.size(), shards);
  return shards;
}

}  // namespace quorate
