// SPDX-License-Identifier: BSD-3-Clause
// Lets range reads skip long runs of deleted keys.
#pragma once

#include "runtime/machines/kv/reading.hpp"

#include <map>

namespace quorate::kvs {

/// A cache of key ranges in which earlier queries found only deleted keys, such as the consumed part of a queue. A deleted key
/// keeps its row until it is compacted, and the storage engine keeps a tombstone even longer, so a scan would pass all of them.
/// Before a range is skipped, it is checked against the changes since it was last seen empty.
/// Invariant: the ranges are disjoint, and each had no live key at its revision.
class deleted_ranges {
public:
  /// Does what moment::scan does for the current state, whose head is `h`.
  void scan(const store_view& rows, const head& h, const key_range& range, row_budget* budget,
            const std::function<bool(std::string_view key, std::string_view bytes)>& take);

private:
  struct known_range {
    std::string end;  ///< a row key, exclusive
    std::uint64_t revision = 0;
    std::uint64_t rows = 0;     ///< about how many rows it saves
    std::uint64_t used_at = 0;  ///< the value of `uses_`
  };
  using range_map = std::map<std::string, known_range, std::less<>>;  ///< by first row key

  [[nodiscard]] range_map::iterator containing(std::string_view row_key);
  /// The first row key in [from, to) at which skipping may pay off, or `to`.
  [[nodiscard]] std::string next_skip(const std::string& from, const std::string& to, bool at_start);
  /// Brings a range up to the revision of `h`. This may split or drop it.
  void refresh(range_map::iterator known, const store_view& rows, const head& h);
  void remember(std::string from, known_range range);

  range_map ranges_;
  std::uint64_t uses_ = 0;
};

}  // namespace quorate::kvs
