// SPDX-License-Identifier: BSD-3-Clause
// Rows of the state that were read not long ago.
#pragma once

#include "actors/store.hpp"

#include <functional>

namespace quorate {

/// A cache of small rows, and of keys that have no row. It saves a command the store's read before its write.
/// A key can be in one set of eight slots only, so colliding keys cause evictions but no long searches.
/// Invariant: it agrees with the state, as long as it is told of every write and cleared when the state is
/// replaced.
class recent_rows {
public:
  /// `bytes_max`: of all its memory, roughly.
  explicit recent_rows(std::size_t bytes_max = std::size_t{16} << 20) : bytes_max_(bytes_max) {}

  /// Returns whether the key is cached. If so, sets `value` to its value, or resets it if there is no row.
  [[nodiscard]] bool find(std::string_view key, std::optional<std::string>& value);
  /// Starts loading these keys' entries into the processor's cache, so that their misses overlap.
  void prefetch(std::span<const std::string> keys) const;
  /// Caches what the state has under a key.
  void add(std::string_view key, const std::optional<std::string>& value);
  /// Updates the cached rows. Other rows are not added, since most are never read.
  void write(const store_batch& changes);
  void clear();

private:
  struct slot {
    std::unique_ptr<char[]> bytes;  ///< the key, then the value; null: the slot is free
    std::uint32_t hash = 0;
    std::uint16_t key_size = 0;
    std::uint16_t value_size : 14 = 0;
    bool has_value : 1 = false;
    bool referenced : 1 = false;  ///< since the eviction hand last passed

    [[nodiscard]] std::string_view key() const { return {bytes.get(), key_size}; }
  };

  /// The index of the first slot of the set.
  [[nodiscard]] std::size_t set_of(std::uint32_t hash) const;
  [[nodiscard]] slot* locate(std::string_view key, std::uint32_t hash);
  /// A free slot of the set, if need be by eviction.
  [[nodiscard]] slot& vacancy(std::uint32_t hash);
  void assign(slot& place, std::string_view key, std::uint32_t hash, const std::string* value);
  void release(slot& place);
  void grow();
  void evict_excess();

  std::size_t bytes_max_;
  std::vector<slot> slots_;  ///< none, or a power of two
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
  std::size_t hand_ = 0;
};

/// A state with its recent rows.
class remembered_view final : public store_view {
public:
  /// Both outlive it.
  remembered_view(const store_view& state, recent_rows& recent) : state_(state), recent_(recent) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override;
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    state_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return state_.last(from, upto);
  }

private:
  const store_view& state_;
  recent_rows& recent_;
};

}  // namespace quorate
