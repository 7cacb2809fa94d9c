// SPDX-License-Identifier: BSD-3-Clause
#include "compat/replica/recent_rows.hpp"

#include "actors/hash.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t cached_row_bytes_max = 4'000;  // of key and value
constexpr std::size_t cached_row_overhead = 64;  // up to four slots, or fewer and the allocator's rounding
constexpr std::size_t cache_set_slots = 8;
constexpr std::size_t cache_slots_swept_per_range = 32 * cache_set_slots;
constexpr std::size_t cache_slots_swept_per_batch = 8 * cache_set_slots;

std::uint32_t cache_hash(std::string_view key) {
  return static_cast<std::uint32_t>(hash_bytes(0, key));
}

}  // namespace

std::size_t recent_rows::set_of(std::uint32_t hash) const {
  return (hash * cache_set_slots) & (slots_.size() - 1);
}

recent_rows::slot* recent_rows::locate(std::string_view key, std::uint32_t hash) {
  if (slots_.empty())
    return nullptr;
  for (auto& place : std::span{slots_}.subspan(set_of(hash), cache_set_slots))
    if (place.hash == hash && place.bytes && place.key() == key)
      return &place;
  return nullptr;
}

bool recent_rows::find(std::string_view key, std::optional<std::string>& value) {
  auto* place = locate(key, cache_hash(key));
  if (place == nullptr || is_erased(key))
    return false;
  place->referenced = true;
  if (place->has_value)
    value.emplace(place->bytes.get() + place->key_size, std::size_t{place->value_size});
  else
    value.reset();
  return true;
}

void recent_rows::prefetch(std::span<const std::string> keys) const {
  constexpr std::size_t cache_line = 64;
  if (slots_.empty())
    return;
  std::vector<std::uint32_t> hashes;
  hashes.reserve(keys.size());
  for (const auto& key : keys) {
    const auto first = set_of(hashes.emplace_back(cache_hash(key)));
    __builtin_prefetch(&slots_[first]);
    __builtin_prefetch(&slots_[first + cache_set_slots / 2]);
  }
  for (const auto hash : hashes)
    for (const auto& place : std::span{slots_}.subspan(set_of(hash), cache_set_slots))
      if (place.hash == hash && place.bytes) {
        for (std::size_t at = 0; at < std::size_t{place.key_size} + place.value_size; at += cache_line)
          __builtin_prefetch(&place.bytes[at]);
        break;
      }
}

void recent_rows::add(std::string_view key, const std::optional<std::string>& value) {
  if (is_erased(key)) {
    sweep(cache_set_slots);
    return;
  }
  const auto hash = cache_hash(key);
  auto* place = locate(key, hash);
  if (place == nullptr && 2 * count_ >= slots_.size())
    grow();
  assign(place != nullptr ? *place : vacancy(hash), key, hash, value ? &*value : nullptr);
  evict_excess();
}

void recent_rows::write(const store_batch& changes) {
  using kind = store_batch::op::kind;
  for (const auto& op : changes.ops()) {
    if (op.what == kind::erase_range) {
      (sweeping_.empty() ? sweeping_ : unswept_).add(op.key, op.value);
      sweep(cache_slots_swept_per_range);
    } else if (const auto hash = cache_hash(op.key); auto* place = locate(op.key, hash)) {
      assign(*place, op.key, hash, op.what == kind::put ? &op.value : nullptr);
    }
  }
  sweep(cache_slots_swept_per_batch);
  evict_excess();
}

void recent_rows::clear() {
  *this = recent_rows{bytes_max_, share_};
}

bool recent_rows::is_erased(std::string_view key) const {
  return !sweeping_.empty() && (sweeping_.around(key) != nullptr || unswept_.around(key) != nullptr);
}

void recent_rows::sweep(std::size_t count) {
  if (sweeping_.empty())
    return;
  for (const auto end = std::min(slots_.size(), swept_ + count); swept_ < end; ++swept_)
    if (auto& place = slots_[swept_]; place.bytes && sweeping_.around(place.key()) != nullptr)
      release(place);
  if (swept_ < slots_.size())
    return;
  sweeping_ = std::exchange(unswept_, {});
  swept_ = 0;
}

recent_rows::slot& recent_rows::vacancy(std::uint32_t hash) {
  const auto set = std::span{slots_}.subspan(set_of(hash), cache_set_slots);
  const auto free = std::ranges::find_if(set, [](const slot& place) { return !place.bytes; });
  if (free != set.end())
    return *free;
  auto& victim = set[hand_++ % cache_set_slots];
  release(victim);
  return victim;
}

void recent_rows::assign(slot& place, std::string_view key, std::uint32_t hash, const std::string* value) {
  const auto value_size = value != nullptr ? value->size() : 0;
  if (key.size() + value_size > cached_row_bytes_max) {
    release(place);
    return;
  }
  if (!place.bytes || place.value_size != value_size) {
    release(place);
    place.bytes = std::make_unique_for_overwrite<char[]>(key.size() + value_size);
    place.hash = hash;
    place.key_size = static_cast<std::uint16_t>(key.size());
    place.value_size = value_size & 0x3fffU;
    std::ranges::copy(key, place.bytes.get());
    bytes_ += key.size() + value_size + cached_row_overhead;
    ++count_;
  }
  place.has_value = value != nullptr;
  place.referenced = true;
  if (value != nullptr)
    std::ranges::copy(*value, place.bytes.get() + key.size());
}

void recent_rows::release(slot& place) {
  if (!place.bytes)
    return;
  bytes_ -= std::size_t{place.key_size} + place.value_size + cached_row_overhead;
  --count_;
  place.bytes.reset();
}

void recent_rows::grow() {
  auto old = std::exchange(slots_, std::vector<slot>(std::max(cache_set_slots, 2 * slots_.size())));
  // Each set splits into two, so nothing is evicted.
  for (auto& place : old)
    if (place.bytes)
      vacancy(place.hash) = std::move(place);
}

/// The CLOCK algorithm: a row that was used since the hand last passed gets another round.
void recent_rows::evict_excess() {
  const auto limit = share_.of(bytes_max_);
  // The slots never shrink, so a table for a much larger limit is given up.
  if (slots_.size() > cache_set_slots && slots_.size() * sizeof(slot) > 2 * limit)
    clear();
  while (bytes_ > limit) {
    auto& place = slots_[hand_++ & (slots_.size() - 1)];
    if (place.referenced)
      place.referenced = false;
    else
      release(place);
  }
}

std::optional<std::string> remembered_view::get(std::string_view key) const {
  std::optional<std::string> value;
  if (!recent_.find(key, value)) {
    value = state_.get(key);
    recent_.add(key, value);
  }
  return value;
}

std::vector<std::optional<std::string>> remembered_view::get_many(std::span<const std::string> keys) const {
  std::vector<std::optional<std::string>> out(keys.size());
  std::vector<std::string> unknown;
  std::vector<std::size_t> places;
  recent_.prefetch(keys);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (recent_.find(keys[i], out[i]))
      continue;
    unknown.push_back(keys[i]);
    places.push_back(i);
  }
  if (unknown.empty())
    return out;
  auto values = state_.get_many(unknown);
  for (std::size_t i = 0; i < unknown.size(); ++i) {
    recent_.add(unknown[i], values[i]);
    out[places[i]] = std::move(values[i]);
  }
  return out;
}

}  // namespace quorate
