// SPDX-License-Identifier: BSD-3-Clause
// Lets commands skip long runs of deleted keys.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <map>

namespace quorate::kvs {

/// From this feature level on, commands record and skip runs of deleted keys.
inline constexpr std::uint32_t empty_ranges_level = 6;

/// The key ranges in which commands have passed many deleted keys and no live one, such as a lock's earlier holders. Queries
/// have a cache for this (deleted_ranges). A command cannot use one, because its result depends on the rows that it passes, so
/// these ranges are replicated state: one small row, which a batch loads when it first needs it.
/// Invariant: the ranges are disjoint and contain no live key.
class empty_ranges {
public:
  static constexpr std::string_view row_key = "g";

  /// `rows` outlives this object.
  explicit empty_ranges(machine_state& rows) : rows_(rows) {}

  /// Does what moment::scan_stored does for the current state. Writes nothing. `budget` may be null.
  void scan(const key_range& range, row_budget* budget,
            const std::function<bool(std::string_view key, std::string_view bytes)>& take);
  /// Must be called for every key that is created.
  void exclude(std::string_view key);
  void clear();
  /// Writes the row if it has changed, without the least recently changed ranges if it would be too long.
  void save();

private:
  struct run {
    std::string end;             ///< a row key, exclusive
    std::uint64_t rows = 0;      ///< about how many rows it saves
    std::uint64_t sequence = 0;  ///< orders the runs by their last change
  };
  using run_map = std::map<std::string, run, std::less<>>;  ///< by first row key

  void load();
  /// The first run that ends after this row key.
  [[nodiscard]] run_map::iterator first_ending_after(std::string_view key);
  /// Adds a run if it is long enough, in place of those that it overlaps.
  void record(std::string from, std::string end, std::uint64_t rows);

  machine_state& rows_;
  run_map runs_;
  std::uint64_t sequence_ = 0;
  bool loaded_ = false;
  bool changed_ = false;
};

}  // namespace quorate::kvs
