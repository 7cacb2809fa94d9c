// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/page_counts.hpp"

#include "runtime/machines/kv/count_index.hpp"
#include "runtime/machines/kv/history_search.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::kvs {

namespace {

constexpr std::size_t cached_counts_max = 256;
/// Counting fewer keys again is too cheap to displace another count.
constexpr std::uint64_t cached_count_min = 64;
/// A unit of scan_changes's allowance costs about as much as counting this many keys.
constexpr std::uint64_t counted_keys_per_allowance = 8;

bool is_live(std::string_view bytes) {
  return !bytes.empty() && !stored_entry(bytes).deleted;
}

}  // namespace

std::optional<std::int64_t> keys_added(const store_view& rows, const key_range& range, place first,
                                       std::uint64_t revision, std::int64_t allowance) {
  // The row that contains the first change may begin earlier.
  const auto containing = rows.last(change_prefix, change_key(first));
  std::int64_t added = 0;
  auto complete = false;
  scan_changes(rows, containing ? containing->first : change_key(first), allowance, [&](const change& c) {
    if (c.at >= first && c.at.main <= revision && range.contains(c.key))
      added += (is_live(c.now) ? 1 : 0) - (is_live(c.before) ? 1 : 0);
    complete = complete || (c.last && c.at.main == revision);
    return !complete;
  });
  return complete ? std::optional{added} : std::nullopt;
}

std::optional<std::uint64_t> page_counts::find(const store_view& rows, const head& h, std::uint64_t revision,
                                               const key_range& range) const {
  const known_count* nearest = nullptr;
  for (const auto& one : known_)
    if (one.revision <= revision && (nearest == nullptr || one.revision > nearest->revision) &&
        one.range.from == range.from && one.range.to == range.to)
      nearest = &one;
  if (nearest != nullptr && nearest->revision == revision)
    return nearest->keys;
  if (const auto indexed = indexed_count(rows, h, range, {revision + 1, 0}); indexed || nearest == nullptr)
    return indexed;
  const auto keys = nearest->keys;
  const place first{nearest->revision + 1, 0};
  if (first.main < h.compacted || revision - nearest->revision > keys / 2)
    return std::nullopt;
  const auto added =
      keys_added(rows, range, first, revision, static_cast<std::int64_t>(keys / counted_keys_per_allowance));
  return added ? std::optional{keys + static_cast<std::uint64_t>(*added)} : std::nullopt;
}

void page_counts::remember(std::uint64_t revision, key_range range, std::uint64_t keys) {
  if (keys < cached_count_min)
    return;
  std::erase_if(known_, [&](const known_count& one) {
    return one.revision == revision && one.range.from == range.from && one.range.to == range.to;
  });
  if (known_.size() == cached_counts_max)
    known_.pop_front();
  known_.push_back({revision, std::move(range), keys});
}

}  // namespace quorate::kvs
