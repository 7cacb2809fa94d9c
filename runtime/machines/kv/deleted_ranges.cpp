// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/deleted_ranges.hpp"

#include "runtime/machines/kv/history_search.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

/// Passing fewer rows is cheaper than checking a range and seeking past it.
constexpr std::uint64_t skipped_rows_min = 64;
/// Checking a range may cost this many rows, plus those that it saves.
constexpr std::uint64_t refresh_rows_min = 256;
constexpr std::size_t deleted_ranges_max = 1'024;

}  // namespace

void deleted_ranges::scan(const store_view& rows, const head& h, const key_range& range, row_budget* budget,
                          const std::function<bool(std::string_view, std::string_view)>& take) {
  const auto end = range.to.empty() ? behind(current_prefix) : current_key(range.to);
  auto at = current_key(range.from);

  // The run of deleted keys that the scan is in.
  auto run_from = at;
  std::uint64_t run_rows = 0;
  auto first_run = true;
  const auto end_run = [&](std::string_view run_end) {
    // The storage engine's tombstones of compacted rows cannot be counted, so a first run is kept even if it seems short.
    if (run_rows >= skipped_rows_min || (first_run && h.compacted > 0 && run_end != run_from))
      remember(run_from, {std::string{run_end}, h.revision, run_rows});
    run_from.assign(run_end).push_back('\0');
    run_rows = 0;
    first_run = false;
  };

  auto more = true;
  const auto visit = [&](std::string_view key, std::string_view bytes) {
    const auto e = decode_entry(bytes);
    if (!e)
      throw damaged{"an entry of the key-value store is damaged"};
    more = budget == nullptr || budget->take();
    if (more && e->deleted) {
      ++run_rows;
      return true;
    }
    end_run(key);
    more = more && take(key.substr(current_prefix.size()), bytes);
    return more;
  };

  for (auto at_start = true; at < end; at_start = false) {
    auto skip = next_skip(at, end, at_start);
    if (at < skip)
      rows.scan(at, skip, visit);
    if (!more)
      return;
    at = std::move(skip);
    if (at == end)
      break;
    if (const auto known = containing(at); known != ranges_.end())
      refresh(known, rows, h);
    if (const auto known = containing(at); known != ranges_.end()) {
      run_from = std::min(run_from, known->first);
      run_rows += known->second.rows;
      at = known->second.end;
    }
  }
  end_run(at);
}

deleted_ranges::range_map::iterator deleted_ranges::containing(std::string_view row_key) {
  auto known = ranges_.upper_bound(row_key);
  if (known == ranges_.begin())
    return ranges_.end();
  --known;
  return row_key < known->second.end ? known : ranges_.end();
}

std::string deleted_ranges::next_skip(const std::string& from, const std::string& to, bool at_start) {
  if (at_start && containing(from) != ranges_.end())
    return from;
  for (auto known = ranges_.lower_bound(from); known != ranges_.end() && known->first < to; ++known)
    if (known->second.rows >= skipped_rows_min)
      return known->first;
  return to;
}

void deleted_ranges::refresh(range_map::iterator known, const store_view& rows, const head& h) {
  if (known->second.revision == h.revision)
    return;
  const auto from = known->first;
  auto range = std::move(known->second);
  ranges_.erase(known);
  const auto cost_max = refresh_rows_min + range.rows;
  if (range.revision > h.revision || range.revision + 1 < h.compacted ||
      h.revision - range.revision > cost_max)
    return;

  // The lowest and the highest row key that were put into the range.
  std::string lowest;
  std::string highest;
  auto allowance = static_cast<std::int64_t>(cost_max);
  auto complete = false;
  std::string key;
  // A view never ends within a row of changes, so the next revision begins one.
  scan_changes(rows, change_key({range.revision + 1, 0}), allowance, [&](const change& c) {
    complete = c.last && c.at.main == h.revision;
    key.assign(current_prefix).append(c.key);
    if (key < from || key >= range.end)
      return true;
    if (const auto e = decode_entry(c.now); !e || !e->deleted) {
      lowest = lowest.empty() ? key : std::min(lowest, key);
      highest = std::max(highest, key);
    }
    return true;
  });
  if (!complete)
    return;
  range.revision = h.revision;
  if (!lowest.empty()) {
    range.rows /= 2;
    remember(highest + '\0', range);
    range.end = std::move(lowest);
  }
  remember(from, std::move(range));
}

void deleted_ranges::remember(std::string from, known_range range) {
  if (range.end <= from)
    return;
  const auto overlapping = containing(from);
  ranges_.erase(overlapping != ranges_.end() ? overlapping : ranges_.lower_bound(from),
                ranges_.lower_bound(range.end));
  range.used_at = ++uses_;
  ranges_.emplace(std::move(from), std::move(range));
  if (ranges_.size() > deleted_ranges_max)
    std::erase_if(ranges_,
                  [&](const auto& known) { return known.second.used_at + deleted_ranges_max / 2 < uses_; });
}

}  // namespace quorate::kvs
