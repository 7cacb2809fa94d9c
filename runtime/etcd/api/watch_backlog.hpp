// SPDX-License-Identifier: BSD-3-Clause
// The watchers of one stream that have to read the history.
#pragma once

#include "runtime/etcd/api/watch_index.hpp"

#include <map>
#include <utility>
#include <vector>

namespace quorate::etcd {

/// How far a watcher has been served.
struct watch_position : index_entry {
  std::uint64_t next = 0;  ///< it has been sent exactly its events before this revision; never decreases
  /// Earlier rows of the shared subscription may have been filtered before this watcher existed.
  std::uint64_t shared_from = 0;
  std::uint64_t listed_at = 0;  ///< its `next` when a backlog last looked at it
  bool behind = false;          ///< it is in a backlog
};

/// Finds watchers by key, by position and by the revision at which they can rejoin the current ones. Each
/// function takes logarithmic time for every watcher that it changes or returns, however many others there
/// are. Watchers must not move while they are in it.
/// Invariant: `listed_at <= next` for every watcher in it.
class watch_backlog {
public:
  /// \pre !late.behind
  void insert(watch_position& late);
  /// \pre the watcher is in this backlog
  void erase(watch_position& gone);

  [[nodiscard]] bool empty() const { return index_.empty(); }
  [[nodiscard]] const watch_index& index() const { return index_; }
  /// No watcher needs an earlier revision. \pre !empty()
  [[nodiscard]] std::uint64_t first_needed() const;
  /// Returns the watchers that need a revision before `revision`.
  [[nodiscard]] std::vector<watch_position*> needing_before(std::uint64_t revision);

  /// Records that all watchers have their events up to `revision`.
  void pass(std::uint64_t revision);
  /// The same for the watchers that the shared subscription can serve from there on, which are removed.
  void release(std::uint64_t revision);

private:
  /// By a revision, and then by the watcher's number.
  using ordered = std::map<std::pair<std::uint64_t, std::uint64_t>, watch_position*>;

  void relist(watch_position& moved);

  watch_index index_;
  ordered by_position_;
  ordered by_shared_from_;
};

}  // namespace quorate::etcd
