// SPDX-License-Identifier: BSD-3-Clause
// Reads a range from all shards of a keyspace and merges their responses.
#pragma once

#include "actors/errors.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <functional>
#include <optional>
#include <span>
#include <string_view>

namespace quorate::kvs {

/// Returns `cross_shard`, with the remedy, if the range names a revision or is not sorted by ascending keys.
[[nodiscard]] status check_mergeable(const msg::Range& whole);

/// Returns the range for each of `shards` shards. Their responses together hold about four times
/// `whole.bytes_max` (of at most 8 MiB), plus one entry each. \pre shards > 0
[[nodiscard]] msg::Range range_for_each_shard(const msg::Range& whole, std::uint32_t shards);

/// Merges the shards' serialized RangeAnswers into the first entries of `whole`, in key order. Returns nothing if one cannot
/// be parsed. `count` is their sum. `revision` and `moment` are 0, because each shard was read at its own revision, which `shard_revisions` has.
/// Invariant: no key of the range up to the last entry is missing, so the next page begins right after that entry.
[[nodiscard]] std::optional<msg::RangeAnswer> merge_ranges(const msg::Range& whole,
                                                           std::span<const std::string_view> responses);

/// A shard's response to a range query with MergeLimits. `read` reads a range of the shard.
[[nodiscard]] msg::RangeAnswer read_for_merge(const msg::Query& query,
                                              const std::function<msg::RangeAnswer(const msg::Range&)>& read);

/// Reads one page of a range from all shards. Send `query()` to every shard and pass the responses to `take`,
/// until that no longer returns `again`.
///
/// Each shard returns its first entries, but withholds the values that exceed its share. If the page needs
/// one of those, a second round reads only the page's keys, at the revisions of the first.
/// Invariant: the responses of the first round total at most 57 MiB for 1,024 shards. Those of the second
/// hold the page and what was written into its range since the first.
class merged_scan {
public:
  enum class step : std::uint8_t { done, again, unreadable };

  /// \pre `whole` passes `check_mergeable`, and shards > 0
  merged_scan(msg::Range whole, std::uint32_t shards);

  [[nodiscard]] const msg::Query& query() const { return query_; }
  /// Takes one serialized RangeAnswer of each shard.
  [[nodiscard]] step take(std::span<const std::string_view> responses);
  /// As from `merge_ranges`, with all values. It has an entry if there are more. \pre `take` has returned
  /// `done`
  [[nodiscard]] const msg::RangeAnswer& page() const { return page_; }

private:
  void ask_for_first_entries();
  void ask_for_values(const std::string& last_key);

  msg::Range whole_;
  std::uint32_t shards_;
  msg::Query query_;
  std::optional<std::int64_t> count_;  ///< of the first round
  bool more_after_page_ = false;       ///< in a second round: the range continues after the one being read
  msg::RangeAnswer page_;
};

}  // namespace quorate::kvs
