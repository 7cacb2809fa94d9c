// SPDX-License-Identifier: BSD-3-Clause
// Remembers where a database has only tombstones, so that scans can jump over them.
#pragma once

#include "actors/key_less.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// A cache of key ranges without rows. RocksDB visits every tombstone until a compaction drops it, so without this
/// a scan for the head of a queue costs as much as all entries that were taken before. Readers report the runs of
/// tombstones that they cross, and the writer cuts each key that it puts out of the ranges. Thread-safe.
///
/// Writes are numbered. A reader's state may be older than the last write, so its report first starts to watch the
/// range. The range is confirmed by a reader that has seen all writes from before the watch, which may be the same one.
/// Invariant: no write after number `since` has put a key into a range. A confirmed one was empty after that write.
/// Durability: none. After a restart, the first scan crosses each run once.
class empty_ranges {
public:
  static constexpr std::size_t ranges_max = 4'096;

  /// A reader sees all writes up to `low`, and none after `high`.
  struct moment {
    std::uint64_t low = 0;
    std::uint64_t high = 0;
  };

  /// Calls `fix_state`, which takes a snapshot or creates an iterator, and returns the moment of that state.
  template <class Fix>
  [[nodiscard]] moment moment_of(Fix fix_state) const {
    const auto low = ended_.load();
    fix_state();
    return {low, begun_.load()};
  }

  /// These enclose every write to the database, one at a time. The database has the keys behind `generation`.
  void begin_write(char generation, std::span<const std::string_view> put_keys);
  void end_write() { ended_ = begun_.load(); }
  /// For when rows have appeared in another way.
  void clear();

  /// Returns the highest key `end` for which [key, end) is known to be empty for this reader.
  [[nodiscard]] std::string skip_forward(std::string key, moment reader);
  /// Returns the lowest key `begin` for which [begin, key] is known to be empty for this reader, or else `key`.
  [[nodiscard]] std::string skip_backward(std::string key, moment reader);
  /// The reader has found no row in [from, to).
  void report(const std::string& from, const std::string& to, moment reader);

private:
  struct range {
    std::string to;
    std::uint64_t since = 0;
    bool confirmed = false;
    std::uint64_t used = 0;  ///< the value of `uses_` at its last use
    bool after_put = false;  ///< a put has cut off its start
    bool before_put = false;

    [[nodiscard]] bool holds_for(moment reader) const { return confirmed && since <= reader.low; }
  };
  using range_map = std::map<std::string, range, key_less>;

  [[nodiscard]] range_map::iterator around(std::string_view key);
  void split_at(const std::string& key);
  void cut_out(range_map::iterator at, std::string_view key);
  void join_settled(const std::string& from, const std::string& to);
  void evict();

  std::atomic<std::uint64_t> begun_ = 0;
  std::atomic<std::uint64_t> ended_ = 0;
  std::mutex mutex_;  ///< guards the next two fields, and changes of `begun_`
  range_map ranges_;  ///< by first key; they do not overlap
  std::uint64_t uses_ = 0;
};

}  // namespace quorate
