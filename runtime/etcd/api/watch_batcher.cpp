// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_batcher.hpp"

#include <utility>

namespace quorate::etcd {

void watch_batcher::add(watch_response response) {
  std::size_t bytes = 0;
  for (std::size_t at = 0; at < response.events.size(); ++at)
    bytes += watch_event_size(response.event(at), response.with_previous);
  if (bytes_ + bytes > bytes_max)
    flush();
  if (bytes > bytes_max)
    return send_(std::move(response));
  bytes_ += bytes;

  auto& [joined, changes] = batches_[response.id];
  if (!changes) {
    changes = std::make_shared<revision_changes>();
    joined = {.id = response.id, .source = changes, .with_previous = true};
    joined.may_fragment = response.may_fragment;
  }
  joined.revision = response.revision;
  for (std::size_t at = 0; at < response.events.size(); ++at) {
    joined.events.push_back(static_cast<std::uint32_t>(changes->changes.size()));
    auto& change = changes->changes.emplace_back(response.event(at));
    if (!response.with_previous)
      change.before = {};
  }
  for (const auto& row : response.source->rows)
    if (changes->rows.empty() || changes->rows.back().view().data() != row.view().data())
      changes->rows.push_back(row);
}

void watch_batcher::flush() {
  bytes_ = 0;
  for (auto& [id, one] : std::exchange(batches_, {}))
    send_(std::move(one.response));
}

}  // namespace quorate::etcd
