// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/empty_ranges.hpp"

#include "actors/joined_key.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

namespace {

// A joined range is of no use to readers that are older than its newest part. So the parts stay separate for this
// many writes.
constexpr std::uint64_t writes_before_join = 64;

}  // namespace

void empty_ranges::begin_write(char generation, std::span<const std::string_view> put_keys) {
  const std::lock_guard guard{mutex_};
  ++begun_;
  if (ranges_.empty())
    return;
  // Most keys lie in the same gap between two ranges as the key before.
  auto next = ranges_.begin();
  std::string_view gap_from;
  for (const auto key : put_keys) {
    const joined_key whole{{&generation, 1}, key};
    if (!key_less{}(key, gap_from) && (next == ranges_.end() || key_less{}(whole.view(), next->first)))
      continue;
    next = ranges_.upper_bound(whole.view());
    if (next != ranges_.begin() && key_less{}(whole.view(), std::prev(next)->second.to)) {
      cut_out(std::prev(next), whole.view());
      next = ranges_.upper_bound(whole.view());
    }
    gap_from = key;
  }
  evict();
}

void empty_ranges::clear() {
  const std::lock_guard guard{mutex_};
  ranges_.clear();
}

std::string empty_ranges::skip_forward(std::string key, moment reader) {
  const std::lock_guard guard{mutex_};
  for (auto at = around(key); at != ranges_.end() && at->first <= key && at->second.holds_for(reader); ++at) {
    at->second.used = ++uses_;
    key = at->second.to;
  }
  return key;
}

std::string empty_ranges::skip_backward(std::string key, moment reader) {
  const std::lock_guard guard{mutex_};
  for (auto at = around(key); at != ranges_.end() && key <= at->second.to && at->second.holds_for(reader);) {
    at->second.used = ++uses_;
    key = at->first;
    at = at == ranges_.begin() ? ranges_.end() : std::prev(at);
  }
  return key;
}

void empty_ranges::report(const std::string& from, const std::string& to, moment reader) {
  if (from >= to)
    return;
  const std::lock_guard guard{mutex_};
  split_at(from);
  split_at(to);
  auto at = ranges_.lower_bound(from);
  for (const auto* key = &from; *key < to; key = &at++->second.to) {
    if (at == ranges_.end() || at->first != *key) {
      const auto& end = at == ranges_.end() ? to : std::min(to, at->first);
      at = ranges_.emplace_hint(at, *key, range{.to = end, .since = begun_});
    }
    auto& part = at->second;
    part = {.to = std::move(part.to), .since = part.since, .confirmed = part.confirmed, .used = ++uses_};
    if (!part.confirmed && part.since <= reader.low) {
      part.confirmed = true;
      part.since = reader.high;
    }
  }
  join_settled(from, to);
  evict();
}

empty_ranges::range_map::iterator empty_ranges::around(std::string_view key) {
  const auto next = ranges_.upper_bound(key);
  return next != ranges_.begin() && key < std::prev(next)->second.to ? std::prev(next) : ranges_.end();
}

void empty_ranges::split_at(const std::string& key) {
  if (const auto at = around(key); at != ranges_.end() && at->first != key) {
    ranges_.emplace(key, at->second);
    at->second.to = key;
  }
}

void empty_ranges::cut_out(range_map::iterator at, std::string_view key) {
  // An old view also skips the rows that are newer than itself, and so reports ranges that are being filled.
  if (!at->second.confirmed && at->second.after_put && at->second.before_put) {
    ranges_.erase(at);
    return;
  }
  auto upper = at->second;
  upper.after_put = true;
  at->second.to = key;
  at->second.before_put = true;
  if (at->first == key)
    ranges_.erase(at);
  if (auto next = std::string{key} + '\0'; next < upper.to)
    ranges_.emplace(std::move(next), std::move(upper));
}

void empty_ranges::join_settled(const std::string& from, const std::string& to) {
  const auto is_settled = [&](const range& part) {
    return part.confirmed && part.since + writes_before_join <= begun_;
  };
  auto at = ranges_.lower_bound(from);
  if (at != ranges_.begin())
    --at;
  for (auto next = std::next(at); next != ranges_.end() && next->first <= to; next = std::next(at)) {
    auto& lower = at->second;
    auto& upper = next->second;
    if (lower.to != next->first || !lower.confirmed || !upper.confirmed ||
        (lower.since != upper.since && !(is_settled(lower) && is_settled(upper)))) {
      at = next;
      continue;
    }
    lower = {.to = std::move(upper.to),
             .since = std::max(lower.since, upper.since),
             .confirmed = true,
             .used = std::max(lower.used, upper.used)};
    ranges_.erase(next);
  }
}

void empty_ranges::evict() {
  if (ranges_.size() <= ranges_max)
    return;
  // A series of puts into a range leaves a small one between each two of them. Those go first.
  const auto worth = [](const range& part) { return part.after_put && part.before_put ? 0 : part.used; };
  std::vector<std::uint64_t> worths;
  worths.reserve(ranges_.size());
  for (const auto& [from, part] : ranges_)
    worths.push_back(worth(part));
  const auto last_evicted = worths.end() - 1 - static_cast<std::ptrdiff_t>(ranges_max / 2);
  std::ranges::nth_element(worths, last_evicted);
  std::erase_if(ranges_, [&](const auto& entry) { return worth(entry.second) <= *last_evicted; });
}

}  // namespace quorate
