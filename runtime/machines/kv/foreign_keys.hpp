// SPDX-License-Identifier: BSD-3-Clause
// The keys that a shard has inherited in a split, and that belong to another shard.
#pragma once

#include "actors/store.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate::kvs {

struct key_range;

/// Where the current phase of `head::pruning` continues. The row is absent when a phase begins, also after another split.
inline constexpr std::string_view pruning_key = "p";

/// Whether a key or a tag belongs to another shard, while rows of it may be left. Reads nothing, and is false in a store
/// that was never split. A batch passes its `head_`, and a query the result of `head_of`.
/// `batch::erase` removes a foreign key without a revision or an event, so expiry needs no check of its own.
[[nodiscard]] inline bool is_foreign(const head& h, std::string_view key) {
  return h.pruning != pruning_phase::none && shard_of(key, h.shards) != h.shard;
}

/// Whether the range is one key or lies within one tag, of this shard. \pre h.shards != 0
[[nodiscard]] bool has_only_own_keys(const head& h, const key_range& range);

/// Whether the range, read at the place `before`, may have had keys that a later split gave to another shard.
[[nodiscard]] bool precedes_split(const head& h, const key_range& range, place before);

/// `h` without the foreign keys in its totals. The work is bounded, so many unpruned rows leave the totals too high.
[[nodiscard]] head with_own_totals(head h, const store_view& rows);

/// Returns the row of changes with those of other shards' keys reduced to their positions, and passes each of these to
/// `on_foreign` first. Watchers need the positions to see that nothing is missing. Nothing if the row is damaged.
[[nodiscard]] std::optional<std::string>
blank_foreign_changes(const head& h, std::string_view row,
                      const std::function<void(const change&)>& on_foreign = {});

/// Does that for a subscriber. This is the store's event_rows::hide_foreign.
[[nodiscard]] std::string hide_foreign_changes(std::string_view prefix, std::string_view row,
                                               const store_view& rows);

}  // namespace quorate::kvs
