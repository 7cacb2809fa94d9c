// SPDX-License-Identifier: BSD-3-Clause
// Erases the keys that a split has given to another shard. Their changes, and the values that those replaced, are left to
// compaction.
#include "actors/ensure.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::kvs {

namespace {

// What one step reads. Changing these numbers needs a new feature level.
constexpr std::size_t pruned_keys_max = 512;
constexpr std::size_t pruned_key_bytes_max = 256U << 10;

}  // namespace

void batch::drop_foreign(std::string_view key, const pair& before) {
  ENSURE(is_foreign(head_, key), "a key of this shard must not vanish without a revision");
  if (!before.row)
    return;
  if (before.live && before.live->referenced_bytes != 0)
    rows_.erase(value_key(before.live->mod));
  entry gone;
  gone.deleted = true;
  write_current(key, gone, {}, before);
  counts_.note(key, {.rows = -1});
  rows_.erase(current_key(key));
}

bool batch::prune_keys() {
  found_rows foreign;
  std::optional<std::string> next;
  std::size_t passed = 0;
  std::size_t bytes = 0;
  const auto first = current_key(rows_.get(pruning_key).value_or(""));
  rows_.scan(first, behind(current_prefix), [&](std::string_view key, std::string_view row) {
    key.remove_prefix(current_prefix.size());
    if (passed++ == pruned_keys_max || bytes >= pruned_key_bytes_max)
      next = key;
    else if (is_foreign(head_, key))
      foreign.emplace_back(key, row);
    bytes += key.size() + row.size();
    return !next;
  });
  for (auto& [key, row] : foreign) {
    pair before{std::move(row), std::nullopt};
    if (const auto e = stored_entry(*before.row); !e.deleted)
      before.live = e;
    drop_foreign(key, before);
  }
  if (next)
    rows_.put(std::string{pruning_key}, *next);
  return !next;
}

void batch::prune() {
  ENSURE(head_.pruning != pruning_phase::none, "the key-value store has nothing to prune");
  const auto has_keys = head_.pruning == pruning_phase::keys;
  if (!(has_keys ? prune_keys() : prune_leases()))
    return;
  rows_.erase(std::string{pruning_key});
  head_.pruning = has_keys && head_.leases > 0 ? pruning_phase::leases : pruning_phase::none;
}

}  // namespace quorate::kvs
