// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/row_table.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t row_slots_min = 8;

/// Allocators round a size up to one of four steps between two powers of two.
std::size_t allocated_bytes(std::size_t key_size, std::size_t value_size) {
  const auto bytes = sizeof(write_stamp) + key_size + value_size;
  const auto step = std::max<std::size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace

write_stamp row_table::row::since() const {
  write_stamp stamp = 0;
  std::memcpy(&stamp, bytes.get(), sizeof stamp);
  return stamp;
}

void row_table::put(row* place, std::string_view key, std::uint32_t hash, const std::string* value,
                    write_stamp since) {
  const auto value_size = value != nullptr ? value->size() : 0;
  ENSURE(key.size() + value_size <= row_bytes_max, "a row is too large for the row cache");
  const auto had = place != nullptr ? allocated_bytes(key.size(), place->value_size) : 0;
  if (const auto needs = allocated_bytes(key.size(), value_size); place == nullptr || needs != had) {
    auto bytes = std::make_unique_for_overwrite<char[]>(needs);
    if (place == nullptr) {
      if (count_ >= slots_.size() / 4 * 3)
        resize(std::max(row_slots_min, 2 * slots_.size()));
      place = &free_slot(hash);
      *place = {nullptr, hash, static_cast<std::uint16_t>(key.size())};
      ++count_;
    }
    key.copy(bytes.get() + sizeof since, key.size());
    place->bytes = std::move(bytes);
    row_bytes_ += needs - had;
  }
  std::memcpy(place->bytes.get(), &since, sizeof since);
  place->value_size = value_size & 0x3fffU;
  place->exists = value != nullptr;
  if (value != nullptr)
    value->copy(place->bytes.get() + sizeof since + key.size(), value_size);
}

void row_table::erase(row& gone) {
  row_bytes_ -= allocated_bytes(gone.key_size, gone.value_size);
  gone.bytes.reset();
  --count_;
  // A later row moves into the hole unless its search begins after the hole.
  auto hole = static_cast<std::size_t>(&gone - slots_.data());
  for (auto at = hole + 1; slot(at).bytes; ++at)
    if (((at - slot(at).hash) & (slots_.size() - 1)) >= at - hole)
      slot(std::exchange(hole, at)) = std::move(slot(at));
  if (count_ < slots_.size() / row_slots_min)
    resize(count_ == 0 ? 0 : slots_.size() / 2);
}

row_table::row& row_table::free_slot(std::uint32_t hash) {
  std::size_t at = hash;
  while (slot(at).bytes)
    ++at;
  return slot(at);
}

void row_table::resize(std::size_t slots) {
  for (auto& one : std::exchange(slots_, std::vector<row>(slots)))
    if (one.bytes)
      free_slot(one.hash) = std::move(one);
}

}  // namespace quorate
