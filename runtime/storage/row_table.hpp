// SPDX-License-Identifier: BSD-3-Clause
// The hash table behind one lock of a row cache.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Counts the writes of a store. It is not stored.
using write_stamp = std::uint64_t;

/// Rows by key, with linear probing. Not thread-safe.
/// Invariant: at most three quarters of the slots are in use, and no free slot lies between a row and its hash's slot.
class row_table {
public:
  /// Of a key and its value together.
  static constexpr std::size_t row_bytes_max = 4'000;

  struct row {
    std::unique_ptr<char[]> bytes;  ///< the stamp, the key and the value; null in a free slot
    std::uint32_t hash = 0;
    std::uint16_t key_size = 0;
    std::uint16_t value_size : 14 = 0;
    bool exists : 1 = false;  ///< false: the store has no such row
    bool used : 1 = false;    ///< since eviction last passed it

    /// The row has not changed from this write on.
    [[nodiscard]] write_stamp since() const;
    [[nodiscard]] std::string_view key() const { return {bytes.get() + sizeof(write_stamp), key_size}; }
    [[nodiscard]] std::string_view value() const { return {key().data() + key_size, value_size}; }
  };

  /// Returns the row with this hash that `matches` accepts, or null. It is valid until the next change.
  template <class Matches>
  [[nodiscard]] row* find_if(std::uint32_t hash, Matches matches) {
    for (std::size_t at = hash; count_ > 0 && slot(at).bytes; ++at)
      if (slot(at).hash == hash && matches(slot(at)))
        return &slot(at);
    return nullptr;
  }
  [[nodiscard]] row* find(std::string_view key, std::uint32_t hash) {
    return find_if(hash, [key](const row& one) { return one.key() == key; });
  }
  /// These prefetch what a search for the hash reads first, and then. GCC would drop a call that only prefetches.
  [[gnu::always_inline]] void prefetch_slot(std::uint32_t hash) {
    if (count_ > 0)
      __builtin_prefetch(&slot(hash));
  }
  [[gnu::always_inline]] void prefetch_row(std::uint32_t hash) {
    constexpr std::size_t step = 48;  // less than a cache line, since rows are not aligned to one
    if (const auto* one = find_if(hash, [](const row&) { return true; }))
      for (std::size_t at = 0; at < std::size_t{one->key_size} + one->value_size + step; at += step)
        __builtin_prefetch(one->bytes.get() + at);
  }
  /// Adds or replaces a row. A null `value` records that there is none. \pre the size is at most `row_bytes_max`
  /// \pre `place` is what `find` returns for the key
  void put(row* place, std::string_view key, std::uint32_t hash, const std::string* value, write_stamp since);
  void erase(row& gone);
  /// Erases the rows that `is_unwanted` selects among `slots` slots from `first` on, and returns their number.
  template <class Selects>
  std::size_t erase_if(std::size_t first, std::size_t slots, Selects is_unwanted) {
    const auto before = count_;
    for (auto at = first; count_ > 0 && at - first < std::min(slots, slots_.size());)
      if (slot(at).bytes && is_unwanted(slot(at)))
        erase(slot(at));
      else
        ++at;
    return before - count_;
  }

  [[nodiscard]] std::size_t slots() const { return slots_.size(); }
  /// An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const { return row_bytes_ + slots_.size() * sizeof(row); }

private:
  [[nodiscard]] row& slot(std::size_t at) { return slots_[at & (slots_.size() - 1)]; }
  [[nodiscard]] row& free_slot(std::uint32_t hash);
  void resize(std::size_t slots);

  std::vector<row> slots_;  ///< none, or a power of two
  std::size_t count_ = 0;
  std::size_t row_bytes_ = 0;
};

}  // namespace quorate
