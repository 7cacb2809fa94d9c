// SPDX-License-Identifier: BSD-3-Clause
// Lets range reads report exact counts without passing all keys of the range each time.
#pragma once

#include "runtime/machines/kv/reading.hpp"

#include <deque>

namespace quorate::kvs {

/// The keys created in `range` minus those deleted, from the change `first` to the end of `revision`. Nothing if reading
/// that history costs more than `allowance`; see scan_changes. \pre `first` is not compacted
[[nodiscard]] std::optional<std::int64_t> keys_added(const store_view& rows, const key_range& range,
                                                     place first, std::uint64_t revision,
                                                     std::int64_t allowance);

/// A cache of the number of keys that a range had at a revision, which never changes. Each page of a list
/// stores the count for the next page, and a count of an earlier revision is updated from the history.
class page_counts {
public:
  /// The number of keys in `range` at `revision`, if that can be found more cheaply than by counting.
  /// \pre `h` is the head of `rows`, and check_revision accepts `revision`
  [[nodiscard]] std::optional<std::uint64_t> find(const store_view& rows, const head& h,
                                                  std::uint64_t revision, const key_range& range) const;
  void remember(std::uint64_t revision, key_range range, std::uint64_t keys);

private:
  struct known_count {
    std::uint64_t revision;
    key_range range;
    std::uint64_t keys;
  };

  std::deque<known_count> known_;  ///< the oldest first
};

}  // namespace quorate::kvs
