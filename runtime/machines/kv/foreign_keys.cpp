// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/foreign_keys.hpp"

#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

/// Monitors poll the status, so it must not scan a whole shard.
constexpr std::size_t own_totals_rows_max = 20'000;

}  // namespace

bool has_only_own_keys(const head& h, const key_range& range) {
  const access_need keys{access_verb::read, 0, range.from, range.to};
  return !check_scope({range.from}, {&keys, 1}, h.shard, h.shards);
}

bool precedes_split(const head& h, const key_range& range, place before) {
  return h.shards != 0 && before.main <= h.split_revision && !has_only_own_keys(h, range);
}

head with_own_totals(head h, const store_view& rows) {
  if (h.pruning != pruning_phase::keys)
    return h;
  std::size_t passed = 0;
  const auto first = current_key(rows.get(pruning_key).value_or(""));
  rows.scan(first, behind(current_prefix), [&](std::string_view key, std::string_view row) {
    key.remove_prefix(current_prefix.size());
    if (const auto e = stored_entry(row); !e.deleted && is_foreign(h, key)) {
      --h.keys;
      h.due -= e.expires_at != 0 ? 1 : 0;
      // A conversion has not counted all keys yet.
      h.live_bytes -= std::min<std::uint64_t>(h.live_bytes, key.size() + e.value_bytes());
    }
    return ++passed < own_totals_rows_max;
  });
  return h;
}

std::optional<std::string> blank_foreign_changes(const head& h, std::string_view row,
                                                 const std::function<void(const change&)>& on_foreign) {
  const change_row changes{row};
  change_writer out;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto one = changes.at(i);
    if (!one)
      return std::nullopt;
    // Not `is_foreign`: a history from below feature level 9 keeps its foreign changes after pruning.
    const auto is_own = shard_of(one->key, h.shards) == h.shard;
    if (!is_own && on_foreign)
      on_foreign(*one);
    out.add(is_own ? *one : change{one->at, one->last, {}, {}, {}});
  }
  return out.finish();
}

std::string hide_foreign_changes(std::string_view prefix, std::string_view row, const store_view& rows) {
  const auto head_row = rows.get(std::string{prefix.substr(0, prefix.rfind(change_prefix))}.append(head_key));
  const auto h = head_row ? decode_head(*head_row) : std::nullopt;
  if (!h)
    throw damaged{"the key-value store's first row is damaged"};
  // Subscribers report a damaged row themselves.
  auto own = blank_foreign_changes(*h, row);
  return own ? std::move(*own) : std::string{row};
}

}  // namespace quorate::kvs
