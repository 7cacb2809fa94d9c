// SPDX-License-Identifier: BSD-3-Clause
// Joins the revisions that a watcher reads from the history into fewer responses.
#pragma once

#include "runtime/etcd/api/watch_response.hpp"

#include <functional>
#include <map>

namespace quorate::etcd {

/// Collects responses with events for the watchers of one stream. A joined response has whole revisions, and
/// the last of them in its header. Some clients take the first response for all that has happened so far.
class watch_batcher {
public:
  /// Of all collected events. A larger revision is sent by itself.
  static constexpr std::size_t bytes_max = 512 * 1024;

  explicit watch_batcher(std::function<void(watch_response)> send) : send_(std::move(send)) {}

  /// \pre the response has events, which follow those that were added for its watcher before
  void add(watch_response response);
  void flush();

private:
  struct batch {
    watch_response response;
    std::shared_ptr<revision_changes> changes;
  };

  std::function<void(watch_response)> send_;
  std::map<std::int64_t, batch> batches_;  ///< by watcher
  std::size_t bytes_ = 0;
};

}  // namespace quorate::etcd
