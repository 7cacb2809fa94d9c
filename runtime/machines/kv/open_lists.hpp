// SPDX-License-Identifier: BSD-3-Clause
// Lets the pages of a list at a past revision share their search of the history.
#pragma once

#include "runtime/machines/kv/history_search.hpp"

#include <list>

namespace quorate::kvs {

/// A cache of the history_notes of lists that have more pages. A list is known by its revision and the end of its range.
class open_lists {
public:
  /// The notes of a list, which are empty for its first page. Valid until the next call.
  [[nodiscard]] history_notes& notes_of(std::uint64_t revision, const key_range& range);
  /// Ends a page of the list that `notes_of` has just returned, and forgets the list unless there are `more`. Then
  /// forgets the oldest lists until at most `bytes_max` remain.
  void end_page(bool more, std::size_t bytes_max);
  /// Forgets the lists whose revision can no longer be read.
  void forget_before(std::uint64_t compacted);

private:
  struct open_list {
    std::uint64_t revision = 0;
    std::string end;
    history_notes notes;
  };

  std::list<open_list> lists_;  ///< the most recently used is last
};

}  // namespace quorate::kvs
