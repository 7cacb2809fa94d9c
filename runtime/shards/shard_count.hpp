// SPDX-License-Identifier: BSD-3-Clause
// A shard's number means something only together with the keyspace's number of shards.
#pragma once

#include "actors/errors.hpp"
#include "actors/wording.hpp"
#include "runtime/messages/error_detail.hpp"

#include <cstdint>
#include <string>

namespace quorate {

/// The error with which a sealed parent ends its streams. Its code is `moved`.
[[nodiscard]] inline payload shard_split_error() {
  return with_detail("the shard was split; its children continue the stream",
                     {error_reason::shard_was_split});
}

/// Returns the refusal of a request that has named the count `named` (0: none) instead of `shards`. Its code is
/// `precondition_failed`.
[[nodiscard]] inline payload other_shard_count(std::string_view keyspace, std::uint32_t named,
                                               std::uint32_t shards) {
  const auto count = std::to_string(shards);
  auto text = "keyspace " + quorate::quoted(keyspace) + " has " + count +
              (shards == 1 ? " shard" : " shards") +
              (named == 0 ? " since it was split, so a shard's number alone is ambiguous"
                          : ", not " + std::to_string(named)) +
              "; the request was not executed. Choose the shard among these, and " +
              "name the count: shards=" + count;
  return with_detail(std::move(text), {error_reason::other_shard_count, shards});
}

/// Returns the refusal unless a request names the right count with a shard. Only a keyspace that was never split
/// accepts 0, which is none.
[[nodiscard]] inline std::optional<payload> check_shard_count(std::string_view keyspace, std::uint32_t named,
                                                              std::uint32_t shards,
                                                              std::uint32_t split_from) {
  if (named == shards || (named == 0 && split_from == 0))
    return {};
  return other_shard_count(keyspace, named, shards);
}

/// Returns the current count if the error is from `other_shard_count`, and otherwise 0.
[[nodiscard]] inline std::uint32_t shard_count_in(errc code, const payload& why) {
  return code == errc::precondition_failed && has_reason(why, error_reason::other_shard_count)
             ? detail_of(why).shards
             : 0;
}

}  // namespace quorate
