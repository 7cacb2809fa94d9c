// SPDX-License-Identifier: BSD-3-Clause
// Keeps a store's small rows in memory, for commands and for reads of its views.
#pragma once

#include "actors/store.hpp"
#include "runtime/storage/erasure_stamps.hpp"

#include <array>
#include <mutex>
#include <random>

namespace quorate {

class row_cache;

/// The memory that the row caches of a node share. Rows that are not used give way, whichever store they belong to.
/// Thread-safe.
class row_cache_budget {
public:
  explicit row_cache_budget(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }

private:
  friend class row_cache;
  /// \pre the caller holds no lock of a cache
  void evict_excess();

  const std::size_t bytes_max_;
  std::atomic<std::size_t> bytes_ = 0;
  std::mutex mutex_;  ///< guards the next two
  std::vector<row_cache*> caches_;
  std::mt19937_64 random_;
};

/// The newest version of rows that have been read, with the write from which on it holds. Older views use the rows that
/// have not changed since, and read the others from the database. One thread writes, and any may read.
///
/// The store reports each write before the database shows it. A reader gets its stamp before it looks at the database, and
/// the database must contain all writes up to that stamp.
/// Invariant: a row that `find` returns is the store's from the reader's stamp up to the newest write in the database.
class row_cache {
public:
  explicit row_cache(std::shared_ptr<row_cache_budget> budget);
  ~row_cache();
  row_cache(const row_cache&) = delete;
  row_cache& operator=(const row_cache&) = delete;

  /// Returns whether the key is cached for this reader. If so, sets `value`, or resets it if there is no such row.
  [[nodiscard]] bool find(std::string_view key, write_stamp reader, std::optional<std::string>& value);
  /// The same for many keys, whose misses of the CPU's cache overlap. Returns the positions of those that are not cached.
  [[nodiscard]] std::vector<std::size_t> find_many(std::span<const std::string> keys, write_stamp reader,
                                                   std::span<std::optional<std::string>> values);
  /// Caches what the reader has found in the database, unless it is too large or may have changed.
  void offer(std::string_view key, write_stamp reader, const std::optional<std::string>& value);
  /// The same for the keys and values at `positions`.
  void offer_many(std::span<const std::string> keys, std::span<const std::size_t> positions,
                  write_stamp reader, std::span<const std::optional<std::string>> values);
  /// Updates the cached rows, and returns the write's stamp. Other rows are not added, since most are never read.
  [[nodiscard]] write_stamp write(const store_batch& changes);
  /// The same for a write that replaces all rows.
  [[nodiscard]] write_stamp replace_all();
  [[nodiscard]] const row_cache_budget& budget() const { return *budget_; }

  /// Returns the row from the cache, or else from `read`.
  template <class Read>
  [[nodiscard]] std::optional<std::string> get(std::string_view key, write_stamp reader, Read read) {
    std::optional<std::string> value;
    if (!find(key, reader, value)) {
      value = read();
      offer(key, reader, value);
    }
    return value;
  }

private:
  friend class row_cache_budget;
  using stripe_set = std::uint32_t;  ///< a bit for each stripe
  static constexpr std::size_t stripe_count = 8 * sizeof(stripe_set);
  static constexpr std::size_t stamps_per_stripe = 32;

  struct stripe {
    std::mutex mutex;
    row_table rows;
    std::vector<std::uint32_t> absent;  ///< the hashes of the keys that are cached as missing, oldest first
    std::array<write_stamp, stamps_per_stripe>
        written{};  ///< the last write to any key with that part of the hash
  };
  struct place {
    stripe& part;
    write_stamp& written;
    std::uint32_t hash;
  };
  class change_lock;

  [[nodiscard]] std::uint64_t hash_of(std::string_view key) const;
  [[nodiscard]] place place_of(std::uint64_t hash);
  [[nodiscard]] stripe_set set_of(const stripe& part) const { return 1U << (&part - stripes_.data()); }
  /// Calls `visit(i, place)` for each `i` below `count` in order, with the stripe of `key_at(i)` locked.
  template <class KeyAt, class Visit>
  void visit_locked(std::size_t count, KeyAt key_at, Visit visit);
  /// \pre the stripe has a change_lock
  void offer_at(const place& at, std::string_view key, write_stamp reader,
                const std::optional<std::string>& value);
  /// \pre the stripe is locked
  [[nodiscard]] bool find_at(const place& at, std::string_view key, write_stamp reader,
                             std::optional<std::string>& value) const;
  /// Bounds the number of missing keys, which unlike rows is not limited by the size of the store.
  static void make_room_for_absent(const place& at);
  /// Frees the rows of erased ranges in some more slots.
  void sweep(std::size_t slots);
  /// Evicts unused rows at a random position, or any if `forced`. Returns whether there were some.
  bool evict(std::uint64_t random, bool forced);

  const std::shared_ptr<row_cache_budget> budget_;
  const std::uint64_t seed_;  ///< random, so that clients cannot choose keys that collide
  std::array<stripe, stripe_count> stripes_;
  erasure_stamps erased_;
  std::atomic<std::size_t> bytes_ = 0;
  // Used by the writer.
  write_stamp stamp_ = 0;
  std::size_t unswept_stripes_ = 0;
  std::size_t sweep_stripe_ = 0;
  std::size_t sweep_slot_ = 0;
};

/// `rows` with its point reads served by `cache`. `stamp`: see row_cache.
[[nodiscard]] std::shared_ptr<const store_view>
with_row_cache(std::shared_ptr<const store_view> rows, std::shared_ptr<row_cache> cache, write_stamp stamp);

}  // namespace quorate
