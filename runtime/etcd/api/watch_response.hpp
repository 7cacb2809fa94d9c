// SPDX-License-Identifier: BSD-3-Clause
// A response on a Watch stream, and its wire format.
#pragma once

#include "actors/payload.hpp"
#include "runtime/machines/kv/rows.hpp"

#include <memory>
#include <string>
#include <vector>

namespace quorate::etcd {

/// The ID in a response that concerns no single watcher.
inline constexpr std::int64_t no_watch_id = -1;

/// The changes of whole revisions. They point into `rows`, which all watchers share.
struct revision_changes {
  std::vector<kvs::change> changes;
  std::vector<payload> rows;
};

struct watch_response {
  std::int64_t id = no_watch_id;
  std::uint64_t revision = 0;  ///< of the header
  bool created = false;
  bool canceled = false;
  std::uint64_t compact_revision = 0;
  std::string cancel_reason = {};
  std::shared_ptr<const revision_changes> source = {};
  std::vector<std::uint32_t> events = {};  ///< indices of changes in `source`
  bool with_previous = false;
  bool may_fragment = false;

  [[nodiscard]] const kvs::change& event(std::size_t at) const { return source->changes[events[at]]; }
};

/// Appends the fields between the header and the events. `fragment`: more parts of the response follow.
void append_watch_fields(std::string& out, const watch_response& response, bool fragment);

/// Appends a change as an element of WatchResponse.events. \pre its entry can be decoded
void append_watch_event(std::string& out, const kvs::change& change, bool with_previous);
/// The number of bytes that `append_watch_event` appends.
[[nodiscard]] std::size_t watch_event_size(const kvs::change& change, bool with_previous);

/// Appends the fields of a KeyValue. A deletion has only its key and revision.
void append_entry_fields(std::string& out, std::string_view key, const kvs::entry& entry);

}  // namespace quorate::etcd
