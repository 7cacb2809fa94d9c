// SPDX-License-Identifier: BSD-3-Clause
// How keys map to shards, and how a request tells its shard what it may touch.
#pragma once

#include "actors/access.hpp"
#include "actors/errors.hpp"
#include "actors/payload.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace quorate {

/// The text between the first `{` and the next `}`, or the whole key if that text is missing or empty.
[[nodiscard]] std::string_view routing_key(std::string_view key);
/// The routing key of all keys that start with `prefix`, if the prefix contains a whole tag.
[[nodiscard]] std::optional<std::string_view> tag_of_prefix(std::string_view prefix);
/// The shard of a key. Stored data depends on this function: it must never change.
[[nodiscard]] std::uint32_t shard_of(std::string_view key, std::uint32_t shards);

/// What a request may touch in its shard.
struct shard_scope {
  /// Only keys with the routing key of this key. If unset: any range, and single keys that belong to the shard.
  std::optional<std::string_view> key;
};

/// Returns `cross_shard`, with the remedy, unless all `needs` lie within the scope in this shard.
[[nodiscard]] status check_scope(const shard_scope& scope, std::span<const access_need> needs,
                                 std::uint32_t shard, std::uint32_t shards);

/// Puts the scope in front of a command's or query's body. This is the form that shards store.
[[nodiscard]] payload with_scope(const shard_scope& scope, std::string_view body);
struct scoped_body {
  shard_scope scope;
  std::string_view body;
};
/// Reverses `with_scope`. The result points into `bytes`.
[[nodiscard]] std::optional<scoped_body> split_scope(std::string_view bytes);

/// The reply to a read of every shard: their responses in the order of the shards.
[[nodiscard]] payload join_responses(std::span<const payload> responses);
[[nodiscard]] std::optional<std::vector<std::string_view>> split_responses(std::string_view bytes);

}  // namespace quorate
