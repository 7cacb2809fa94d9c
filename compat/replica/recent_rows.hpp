// SPDX-License-Identifier: BSD-3-Clause
// A single-threaded row cache for programs written against 0.2.0. Nodes use runtime/storage/row_cache.hpp.
#pragma once

#include "actors/memory_share.hpp"
#include "actors/store.hpp"
#include "runtime/state/machine_view.hpp"

#include <functional>

namespace quorate {

/// A cache of small rows, and of keys that have no row. It saves a command the store's read before its write.
/// A key can be in one set of eight slots only, so colliding keys cause evictions but no long searches.
/// Rows cannot be found by range, so an erased range is not served until a sweep, in small steps, has removed its rows.
/// Invariant: it agrees with the state, as long as it is told of every write and cleared when the state is
/// replaced.
class recent_rows {
public:
  /// `bytes_max`: of all its memory, roughly. It uses only its `share` of that.
  explicit recent_rows(std::size_t bytes_max = std::size_t{16} << 20, memory_share share = {})
      : bytes_max_(bytes_max), share_(std::move(share)) {}

  /// Returns whether the key is cached. If so, sets `value` to its value, or resets it if there is no row.
  [[nodiscard]] bool find(std::string_view key, std::optional<std::string>& value);
  /// Starts loading these keys' entries into the processor's cache, so that their misses overlap.
  void prefetch(std::span<const std::string> keys) const;
  /// Caches what the state has under a key.
  void add(std::string_view key, const std::optional<std::string>& value);
  /// Updates the cached rows. Other rows are not added, since most are never read.
  void write(const store_batch& changes);
  void clear();
  /// Evicts rows down to its limit, which falls when more replicas share the budget.
  void evict_excess();
  /// The memory that counts against the limit.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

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
  /// Whether the key lies in a range whose rows may still be in the slots.
  [[nodiscard]] bool is_erased(std::string_view key) const;
  /// Removes the rows of erased ranges from the next `count` slots.
  void sweep(std::size_t count);

  std::size_t bytes_max_;
  memory_share share_;
  std::vector<slot> slots_;  ///< none, or a power of two
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
  std::size_t hand_ = 0;
  key_ranges sweeping_;    ///< have no rows in the slots before `swept_`
  key_ranges unswept_;     ///< wait for the next pass; empty if `sweeping_` is
  std::size_t swept_ = 0;  ///< the first slot of a set, so that growing moves no later row before it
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
