// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/open_lists.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

constexpr std::size_t open_lists_max = 16;

}  // namespace

history_notes& open_lists::notes_of(std::uint64_t revision, const key_range& range) {
  const auto known = std::ranges::find_if(
      lists_, [&](const open_list& one) { return one.revision == revision && one.end == range.to; });
  if (known != lists_.end())
    lists_.splice(lists_.end(), lists_, known);
  else
    lists_.push_back({revision, range.to, {}});
  if (lists_.size() > open_lists_max)
    lists_.pop_front();
  return lists_.back().notes;
}

void open_lists::end_page(bool more, std::size_t bytes_max) {
  ENSURE(!lists_.empty(), "a page ends that has not begun");
  if (!more)
    lists_.pop_back();
  std::size_t bytes = 0;
  auto kept = lists_.rbegin();
  for (; kept != lists_.rend(); ++kept) {
    bytes += kept->notes.rows_bytes + kept->notes.first_changes_bytes;
    if (bytes > bytes_max)
      break;
  }
  lists_.erase(lists_.begin(), kept.base());
}

void open_lists::forget_before(std::uint64_t compacted) {
  std::erase_if(lists_, [compacted](const open_list& one) { return one.revision < compacted; });
}

}  // namespace quorate::kvs
