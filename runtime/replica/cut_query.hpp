// SPDX-License-Identifier: BSD-3-Clause
// The query that reads a group's view of a cut, page by page.
#pragma once

#include "actors/store.hpp"
#include "actors/traffic.hpp"
#include "runtime/shards/shard_map.hpp"

namespace quorate::cuts {

/// All replicas have the same rows in their views, so any of them can serve any page.
struct page_query {
  std::uint64_t id = 0;
  std::string from = {};               ///< the page's first key
  std::vector<std::string> keys = {};  ///< if not empty, only these rows are read

  /// A read in the shard, or in group 0 if `row` is null. It bypasses access control, and no client can imitate it.
  [[nodiscard]] client_request request_for(const shard_row& row) const;
  /// Nothing for any other query.
  [[nodiscard]] static std::optional<page_query> of(const query& q, bool in_shard);
  /// Returns the bytes of a `page`.
  [[nodiscard]] std::string run(const store_view& view) const;
};

/// Points into a response.
struct page {
  std::string_view next;  ///< the first key of the next page; empty at the end
  std::string_view rows;  ///< a serialized wire::SnapshotRows

  [[nodiscard]] static page of(std::string_view response);
};

}  // namespace quorate::cuts
