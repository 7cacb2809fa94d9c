// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/history_search.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace quorate::kvs {

namespace {

// Costs are measured in small rows passed by a scan.
constexpr std::int64_t seek_cost = 8;
constexpr std::int64_t probe_cost = 16;
constexpr std::int64_t allowance_per_step = 4;

// The shortcuts are tried whenever the number of steps has doubled, from these numbers on.
constexpr std::uint64_t steps_before_forward_scan = 4;
constexpr std::uint64_t steps_before_bisection = 64;

constexpr std::size_t first_changes_bytes_max = 16u << 20;
constexpr std::size_t read_rows_bytes_max = 32u << 20;
constexpr std::size_t map_entry_bytes = 96;

std::int64_t cost_of_bytes(std::string_view row) {
  return static_cast<std::int64_t>(row.size() / 1'024);
}

}  // namespace

std::optional<std::string>
scan_changes(const store_view& rows, std::string_view from_row, std::int64_t& allowance,
             const std::function<bool(const change&)>& each,
             const std::function<void(std::string_view, std::string_view)>& after_row) {
  std::optional<std::string> rest;
  rows.scan(from_row, behind(change_prefix), [&](std::string_view key, std::string_view bytes) {
    const change_row row{bytes};
    allowance -= 1 + static_cast<std::int64_t>(row.size() / 8) + cost_of_bytes(bytes);
    auto more = allowance > 0;
    for (std::size_t i = 0; i < row.size(); ++i) {
      const auto c = row.at(i);
      if (!c)
        throw damaged{"a change of the key-value store is damaged"};
      more = each(*c) && more;
    }
    if (after_row)
      after_row(key, bytes);
    if (!more)
      rest = std::string{key} + '\0';
    return more;
  });
  return rest;
}

std::optional<std::string> history_search::entry_of(std::string_view key, std::string row) {
  for (std::uint64_t steps = 0;; ++steps) {
    const auto e = decode_entry(row);
    if (!e)
      throw damaged{"an entry of the key-value store is damaged"};
    if (e->mod < before_)
      return e->deleted ? std::nullopt : std::optional{std::move(row)};
    if (budget_ != nullptr && budget_->exceeded)
      return std::nullopt;
    auto at = e->mod;
    const auto allowance =
        std::has_single_bit(steps) ? static_cast<std::int64_t>(steps) * allowance_per_step : 0;
    if (allowance > 0 && steps >= steps_before_forward_scan)
      scan_forward(key, allowance);
    if (const auto first = notes_.first_changes.find(key); first != notes_.first_changes.end())
      at = std::min(at, first->second);
    else if (allowance > 0 && steps >= steps_before_bisection)
      at = bisect(key, at, 2 * allowance);
    const auto earlier = find(at).before;
    if (earlier.empty())
      return std::nullopt;
    row = earlier;
  }
}

change history_search::find(place at) {
  auto found = pending_ != nullptr ? pending_->so_far().find(at) : std::nullopt;
  if (!found)
    found = change_row{row_}.find(at);
  if (!found) {
    row_ = row_with(at);
    charge(seek_cost + cost_of_bytes(row_));
    found = change_row{row_}.find(at);
  }
  if (!found)
    throw damaged{"a change of the key-value store is missing"};
  return *found;
}

std::string_view history_search::row_with(place at) {
  const auto key = change_key(at);
  if (const auto after = notes_.rows.upper_bound(key); after != notes_.rows.begin())
    if (const auto& known = std::prev(after)->second; change_row{known}.find(at))
      return known;
  auto row = rows_.last(change_prefix, key);
  if (!row)
    return {};
  if (notes_.rows_bytes > read_rows_bytes_max) {
    notes_.rows.clear();
    notes_.rows_bytes = 0;
  }
  notes_.rows_bytes += row->second.size() + map_entry_bytes;
  return notes_.rows.insert(std::move(*row)).first->second;
}

void history_search::scan_forward(std::string_view key, std::int64_t allowance) {
  notes_.forward_allowance += allowance;
  if (!notes_.forward_row || notes_.forward_allowance <= 0 ||
      notes_.first_changes_bytes > first_changes_bytes_max)
    return;
  // A copy, because an interrupted scan must leave the notes as they were.
  auto from = *notes_.forward_row;
  if (from.empty()) {
    // The row that contains `before_` may begin earlier.
    from = change_key(before_);
    if (auto containing = rows_.last(change_prefix, from))
      from = std::move(containing->first);
  }
  const auto available = notes_.forward_allowance;
  // Later keys of a range profit if the allowance is spent in full. Under a budget that would change the
  // charges.
  const auto reads_ahead = budget_ == nullptr && !range_.one_key();
  auto row_is_needed = false;
  const auto note_change = [&](const change& c) {
    // A later search with the same notes may begin at an earlier key.
    const auto is_ahead = c.key >= key || &notes_ != &own_notes_;
    if (c.at >= before_ && is_ahead && range_.contains(c.key) && !notes_.first_changes.contains(c.key)) {
      notes_.first_changes.emplace(c.key, c.at);
      notes_.first_changes_bytes += c.key.size() + map_entry_bytes;
      row_is_needed = true;
    }
    return reads_ahead || !notes_.first_changes.contains(key);
  };
  const auto keep_row = [&](std::string_view row_key, std::string_view bytes) {
    if (std::exchange(row_is_needed, false) && notes_.rows_bytes <= read_rows_bytes_max &&
        notes_.rows.emplace(row_key, bytes).second)
      notes_.rows_bytes += bytes.size() + map_entry_bytes;
  };
  notes_.forward_row = scan_changes(rows_, from, notes_.forward_allowance, note_change, keep_row);
  charge(seek_cost + available - notes_.forward_allowance);
}

place history_search::bisect(std::string_view key, place latest, std::int64_t allowance) {
  auto low = before_.main;
  auto high = latest.main;
  while (low + 1 < high && allowance > 0) {
    const auto middle = low + (high - low) / 2;
    auto left = probe_cost;
    auto found = false;
    scan_changes(rows_, change_key({middle, 0}), left, [&](const change& c) {
      if (c.key == key) {
        latest = std::min(latest, c.at);
        found = true;
      }
      return !found;
    });
    (found ? high : low) = middle;
    const auto cost = seek_cost + probe_cost - left;
    allowance -= cost;
    charge(cost);
  }
  return latest;
}

void history_search::charge(std::int64_t cost) {
  if (budget_ != nullptr && budget_->counts_history)
    budget_->take(static_cast<std::size_t>(cost));
}

}  // namespace quorate::kvs
