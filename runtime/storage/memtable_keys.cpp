// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/memtable_keys.hpp"

#include "actors/key_less.hpp"

#include <algorithm>
#include <bit>
#include <span>

namespace quorate {

namespace {

constexpr std::size_t recent_keys_max = 2048;
constexpr std::size_t word_sort_keys_min = 16;
constexpr std::size_t word_sort_depth_max = 256;  // bytes

struct sort_item {
  std::uint64_t word = 0;
  std::string_view key;
  const memtable_entry* entry = nullptr;
};

/// Eight bytes of the key from `depth` on, padded with zeros, as a number that sorts like them.
std::uint64_t word_at(std::string_view key, std::size_t depth) {
  std::uint64_t word = 0;
  if (depth + sizeof word <= key.size())
    return key_less::word(key, depth);
  for (auto at = depth; at < depth + sizeof word; ++at)
    word = word << 8 | (at < key.size() ? static_cast<unsigned char>(key[at]) : 0U);
  return word;
}

/// Sorts by eight bytes at a time, so that most comparisons do not follow a pointer into the memtable.
void sort_from(std::span<sort_item> items, std::size_t depth) {
  if (items.size() < word_sort_keys_min || depth >= word_sort_depth_max) {
    std::ranges::sort(items, key_less{}, &sort_item::key);
    return;
  }
  for (auto& item : items)
    item.word = word_at(item.key, depth);
  if (!std::ranges::is_sorted(items, {}, &sort_item::word))
    std::ranges::sort(items, {}, &sort_item::word);
  while (!items.empty()) {
    std::size_t equal = 1;
    while (equal < items.size() && items[equal].word == items.front().word)
      ++equal;
    if (equal > 1)
      sort_from(items.first(equal), depth + sizeof(std::uint64_t));
    items = items.subspan(equal);
  }
}

[[gnu::always_inline]] inline void prefetch_key_at(const memtable_keys::run& keys, std::size_t at) {
  if (at < keys.size())
    keys[at]->prefetch_key();
}

/// For each key of `shorter`, the number of smaller keys in `longer`. It skips ahead by the mean distance, and then bisects for
/// all keys together, so that their cache misses overlap.
std::vector<std::size_t> ranks_in(const memtable_keys::run& longer, const memtable_keys::run& shorter) {
  constexpr std::size_t ahead = 12;
  const auto is_below = [&](std::size_t at, std::size_t i) {
    return at < longer.size() && key_less{}(longer[at]->key(), shorter[i]->key());
  };
  const auto stride = std::bit_ceil(longer.size() / (shorter.size() + 1));
  std::vector<std::size_t> ranks(shorter.size());
  for (std::size_t i = 0, rank = 0; i < shorter.size(); ranks[i++] = rank)
    for (prefetch_key_at(shorter, i + ahead); is_below(rank + stride - 1, i); rank += stride)
      prefetch_key_at(longer, rank + ahead * stride - 1);
  for (auto step = stride / 2; step > 0; step /= 2)
    for (std::size_t i = 0; i < ranks.size(); ++i) {
      if (i + ahead < ranks.size())
        prefetch_key_at(longer, ranks[i + ahead] + step - 1);
      ranks[i] += is_below(ranks[i] + step - 1, i) ? step : 0;
    }
  return ranks;
}

memtable_keys::run merge_runs(const memtable_keys::run& a, const memtable_keys::run& b) {
  const auto& longer = a.size() < b.size() ? b : a;
  const auto& shorter = a.size() < b.size() ? a : b;
  const auto ranks = ranks_in(longer, shorter);
  memtable_keys::run out;
  out.reserve(a.size() + b.size());
  auto copied = longer.begin();
  for (std::size_t i = 0; i < shorter.size(); ++i) {
    const auto place = longer.begin() + static_cast<std::ptrdiff_t>(ranks[i]);
    out.insert(out.end(), copied, place);
    out.push_back(shorter[i]);
    copied = place;
  }
  out.insert(out.end(), copied, longer.end());
  return out;
}

}  // namespace

memtable_keys::sorted memtable_keys::in_order() {
  const std::lock_guard guard{mutex_};
  const auto* last = last_added_.load(std::memory_order_acquire);
  if (last == last_sorted_)
    return sorted_;
  std::vector<sort_item> items;
  for (const auto* entry = last; entry != last_sorted_; entry = entry->previous_key)
    items.push_back({0, entry->key(), entry});
  sort_from(items, 0);
  run added(items.size());
  std::ranges::transform(items, added.begin(), &sort_item::entry);
  auto recent = merge_runs(*sorted_.recent, added);
  if (recent.size() > recent_keys_max)
    sorted_ = {std::make_shared<run>(merge_runs(*sorted_.bulk, recent)), std::make_shared<run>()};
  else
    sorted_.recent = std::make_shared<run>(std::move(recent));
  last_sorted_ = last;
  return sorted_;
}

}  // namespace quorate
