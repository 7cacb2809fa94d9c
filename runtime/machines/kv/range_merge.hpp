// SPDX-License-Identifier: BSD-3-Clause
// Reads a range from all shards of a keyspace and merges their responses.
#pragma once

#include "actors/errors.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <optional>
#include <span>
#include <string_view>

namespace quorate::kvs {

/// Returns `cross_shard`, with the remedy, if the range names a revision or is not sorted by ascending keys.
[[nodiscard]] status check_mergeable(const msg::Range& whole);

/// Returns the query for each of `shards` shards. Their responses together hold about four times `whole.bytes_max` (of at
/// most 16 MiB), plus one entry each. \pre shards > 0
[[nodiscard]] msg::Range range_for_each_shard(const msg::Range& whole, std::uint32_t shards);

/// Merges the shards' serialized RangeAnswers into the first entries of `whole`, in key order. Returns nothing if one cannot
/// be parsed. `count` is their sum. `revision` and `moment` are 0, because each shard was read at its own revision.
/// Invariant: no key of the range up to the last entry is missing, so the next page begins right after that entry.
[[nodiscard]] std::optional<msg::RangeAnswer> merge_ranges(const msg::Range& whole,
                                                           std::span<const std::string_view> responses);

}  // namespace quorate::kvs
