// SPDX-License-Identifier: BSD-3-Clause
// Selects the first entries of a range in any order, in bounded memory.
#pragma once

#include "runtime/machines/kv/reading.hpp"

#include <vector>

namespace quorate::kvs {

/// Keeps the best entries among those it is offered: the first `count_max` in the order of a request, but
/// only until their sizes add up to `bytes_max`. Ties are in ascending order of the keys, as in etcd.
/// Invariant: every entry that was dropped sorts after every entry that is kept.
class top_entries {
public:
  struct candidate {
    std::string key;
    std::string row;         ///< the stored entry
    std::size_t bytes = 0;   ///< what it counts against `bytes_max`
    std::uint64_t rank = 0;  ///< the revision or version by which it is sorted
    std::string value = {};  ///< when sorting by value: a long value, if there was memory for it
  };

  /// `rows` outlives this object. \pre count_max > 0 && bytes_max > 0
  top_entries(const store_view& rows, const msg::Range& asked, std::size_t count_max,
              std::uint64_t bytes_max);

  /// Ignores all entries up to and including this one.
  void start_after(std::string_view key, std::string_view row);
  void offer(std::string_view key, std::string_view row, std::size_t bytes);

  /// The number of entries that were offered and not ignored.
  [[nodiscard]] std::uint64_t offered() const { return offered_; }
  /// Removes and returns the kept entries, in order.
  [[nodiscard]] std::vector<candidate> take();

private:
  [[nodiscard]] candidate candidate_of(std::string_view key, std::string_view row, std::size_t bytes) const;
  [[nodiscard]] bool precedes(const candidate& a, const candidate& b) const;
  [[nodiscard]] std::string_view value_of(const candidate& c, std::string& buffer) const;

  const store_view& rows_;
  msg::Range::Target target_;
  bool descending_;
  std::size_t count_max_;
  std::uint64_t bytes_max_;
  std::optional<candidate> start_;
  std::vector<candidate> heap_;  ///< the front sorts last
  std::uint64_t bytes_ = 0;
  std::size_t value_bytes_ = 0;  ///< of the values in `heap_`
  std::uint64_t offered_ = 0;
};

}  // namespace quorate::kvs
