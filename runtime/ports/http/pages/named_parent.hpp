// SPDX-License-Identifier: BSD-3-Clause
// Lets the routes for backups read from the parent of a split.
#pragma once

#include "runtime/ports/http/pages/keyspace_lookup.hpp"

namespace quorate::pages {

/// Returns the parent that the parameters `shard` and `shards` name by its place before the split, or null.
[[nodiscard]] inline shard_row named_parent(const page_request& asked, const found_keyspace& keyspace) {
  std::uint64_t shard = limits::shards_max;
  std::uint64_t count = 0;
  if (asked.query.read("shard", 0, limits::shards_max, shard) ||
      asked.query.read("shards", 1, limits::shards_max, count))
    return nullptr;
  for (const auto& parent : keyspace.view->map->parents())
    if (parent->keyspace() == keyspace.entry->settings.name() && parent->shard() == shard &&
        parent->shards() == count)
      return parent;
  return nullptr;
}

}  // namespace quorate::pages
