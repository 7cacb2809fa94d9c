// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/empty_ranges.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::kvs {

namespace {

// Changing these numbers needs a new feature level.
constexpr std::uint64_t run_rows_min = 32;
constexpr std::size_t runs_row_bytes_max = 16'000;
/// A row key with a zero byte after it. A request's `range_end` may be longer.
constexpr std::size_t run_bound_bytes_max = key_bytes_max + 2;

}  // namespace

void empty_ranges::scan(const key_range& range, row_budget* budget,
                        const std::function<bool(std::string_view, std::string_view)>& take) {
  load();
  const auto end = range.to.empty() ? behind(current_prefix) : current_key(range.to);
  auto at = current_key(range.from);

  // The run of deleted keys that the scan is in.
  auto run_from = at;
  std::uint64_t run_rows = 0;
  auto more = true;
  const auto visit = [&](std::string_view key, std::string_view bytes) {
    more = budget == nullptr || budget->take();
    if (more && stored_entry(bytes).deleted) {
      ++run_rows;
      return true;
    }
    if (run_rows >= run_rows_min)
      record(run_from, std::string{key}, run_rows);
    run_from.assign(key).push_back('\0');
    run_rows = 0;
    more = more && take(key.substr(current_prefix.size()), bytes);
    return more;
  };

  while (more && at < end) {
    const auto next = first_ending_after(at);
    if (next != runs_.end() && next->first <= at) {
      run_from = std::min(run_from, next->first);
      run_rows += next->second.rows;
      at = next->second.end;
      continue;
    }
    auto stop = next != runs_.end() ? std::min(next->first, end) : end;
    rows_.scan(at, stop, visit);
    at = std::move(stop);
  }
  if (more)
    record(std::move(run_from), std::move(at), run_rows);
}

void empty_ranges::exclude(std::string_view key) {
  load();
  if (runs_.empty())
    return;
  const auto created = current_key(key);
  const auto found = first_ending_after(created);
  if (found == runs_.end() || created < found->first)
    return;
  const auto split = runs_.extract(found);
  changed_ = true;
  // A side that is dropped as too short is counted again by the next scan.
  const auto& whole = split.mapped();
  record(split.key(), created, whole.rows - whole.rows / 2);
  record(created + '\0', whole.end, whole.rows / 2);
}

void empty_ranges::clear() {
  load();
  changed_ = changed_ || !runs_.empty();
  runs_.clear();
}

empty_ranges::run_map::iterator empty_ranges::first_ending_after(std::string_view key) {
  const auto next = runs_.upper_bound(key);
  return next != runs_.begin() && key < std::prev(next)->second.end ? std::prev(next) : next;
}

void empty_ranges::record(std::string from, std::string end, std::uint64_t rows) {
  end.resize(std::min(end.size(), run_bound_bytes_max));
  if (rows < run_rows_min || end <= from)
    return;
  const auto first = first_ending_after(from);
  if (first != runs_.end() && first->first == from && first->second.end == end)
    return;
  runs_.erase(first, runs_.lower_bound(end));
  runs_.emplace(std::move(from), run{std::move(end), rows, ++sequence_});
  changed_ = true;
}

void empty_ranges::load() {
  if (std::exchange(loaded_, true))
    return;
  const auto row = rows_.get(row_key).value_or("");
  for (byte_reader in{row}; !in.at_end();) {
    std::string from{in.take(in.little<std::uint16_t>())};
    std::string end{in.take(in.little<std::uint16_t>())};
    const auto rows = in.little<std::uint64_t>();
    if (!in.ok() || end <= from)
      throw damaged{"the key-value store's list of empty ranges is damaged"};
    runs_.emplace(std::move(from), run{std::move(end), rows, ++sequence_});
  }
}

void empty_ranges::save() {
  if (!std::exchange(changed_, false))
    return;
  constexpr std::size_t framing_bytes = 2 + 2 + 8;
  std::vector<const run_map::value_type*> kept;
  kept.reserve(runs_.size());
  std::size_t bytes = 0;
  for (const auto& one : runs_) {
    ENSURE(kept.empty() || kept.back()->second.end <= one.first, "two empty ranges overlap");
    kept.push_back(&one);
    bytes += framing_bytes + one.first.size() + one.second.end.size();
  }
  std::ranges::sort(kept, {}, [](const auto* one) { return one->second.sequence; });
  std::string row;
  for (const auto* one : kept) {
    if (bytes > runs_row_bytes_max) {
      bytes -= framing_bytes + one->first.size() + one->second.end.size();
      continue;
    }
    for (const auto* bound : {&one->first, &one->second.end}) {
      put_little(row, static_cast<std::uint16_t>(bound->size()));
      row += *bound;
    }
    put_little(row, one->second.rows);
  }
  if (row.empty())
    rows_.erase(std::string{row_key});
  else
    rows_.put(std::string{row_key}, std::move(row));
}

}  // namespace quorate::kvs
