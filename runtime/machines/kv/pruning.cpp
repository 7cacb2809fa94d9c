// SPDX-License-Identifier: BSD-3-Clause
// Erases the keys that a split has given to another shard, and their changes. Below feature level 9, the changes and the values
// that they replaced are left to compaction.
#include "actors/ensure.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/values.hpp"
#include "runtime/shards/shard_ancestry.hpp"

namespace quorate::kvs {

namespace {

// What one step reads. Changing these numbers needs a new feature level.
constexpr std::size_t pruned_keys_max = 512;
constexpr std::size_t pruned_key_bytes_max = 256U << 10;
constexpr std::size_t pruned_change_rows_max = 1'024;
constexpr std::size_t pruned_change_bytes_max = 256U << 10;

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

bool batch::prune_changes() {
  // A recount relies on the sizes of the rows that it has passed.
  if (head_.measure == history_measure::recounting)
    return false;
  found_rows inherited;
  std::optional<std::string> next;
  std::size_t bytes = 0;
  const auto first = std::max(rows_.get(pruning_key).value_or(""), change_key({head_.swept, 0}));
  rows_.scan(first, behind(change_prefix), [&](std::string_view key, std::string_view row) {
    if (key >= change_key({head_.split_revision + 1, 0}))
      return false;
    if (inherited.size() == pruned_change_rows_max || bytes >= pruned_change_bytes_max)
      next = key;
    else
      inherited.emplace_back(key, row);
    bytes += row.size();
    return !next;
  });
  const auto erase_replaced_value = [this](const change& foreign) {
    if (const auto before = foreign.before.empty() ? entry{} : stored_entry(foreign.before);
        before.referenced_bytes != 0)
      rows_.erase(value_key(before.mod));
  };
  for (auto& [key, row] : inherited) {
    auto own = blank_foreign_changes(head_, row, erase_replaced_value);
    if (!own)
      throw damaged{"a row of changes is damaged"};
    if (own->size() < row.size())
      shrink_changes(std::move(key), row, std::move(*own));
  }
  if (next)
    rows_.put(std::string{pruning_key}, *next);
  return !next;
}

void batch::prune() {
  const auto phase = head_.pruning;
  ENSURE(phase != pruning_phase::none, "the key-value store has nothing to prune");
  const auto has_ended = phase == pruning_phase::keys     ? prune_keys()
                         : phase == pruning_phase::leases ? prune_leases()
                                                          : prune_changes();
  if (!has_ended)
    return;
  rows_.erase(std::string{pruning_key});
  if (phase == pruning_phase::keys && head_.leases > 0)
    head_.pruning = pruning_phase::leases;
  else if (phase != pruning_phase::changes && rows_.level() >= divided_history_level)
    head_.pruning = pruning_phase::changes;
  else
    head_.pruning = pruning_phase::none;
}

}  // namespace quorate::kvs
