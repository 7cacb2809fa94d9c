// SPDX-License-Identifier: BSD-3-Clause
// Lets the pages of a list report exact counts without counting the rest of the range again.
#pragma once

#include "runtime/machines/kv/reading.hpp"

#include <algorithm>
#include <deque>

namespace quorate::kvs {

/// A cache of the number of keys that a range had at a revision, which never changes. Each page of a list
/// stores the count for the next page.
class page_counts {
public:
  [[nodiscard]] std::optional<std::uint64_t> find(std::int64_t revision, const key_range& range) const {
    const auto found = std::find_if(known_.rbegin(), known_.rend(), [&](const known_count& one) {
      return one.revision == revision && one.range.from == range.from && one.range.to == range.to;
    });
    return found == known_.rend() ? std::nullopt : std::optional{found->keys};
  }

  void remember(std::int64_t revision, key_range range, std::uint64_t keys) {
    if (known_.size() == entries_max)
      known_.pop_front();
    known_.push_back({revision, std::move(range), keys});
  }

private:
  struct known_count {
    std::int64_t revision;
    key_range range;
    std::uint64_t keys;
  };
  static constexpr std::size_t entries_max = 128;  ///< about the number of lists that can run at once

  std::deque<known_count> known_;
};

}  // namespace quorate::kvs
