// SPDX-License-Identifier: BSD-3-Clause
// The views that a replica keeps for backups.
#pragma once

#include "actors/outbox.hpp"
#include "actors/store.hpp"

#include <map>

namespace quorate::cuts {

/// A view keeps compaction from freeing what was overwritten since, so their number and their lifetime are limited.
/// Invariant: a view is the state right after the batch that began its hold.
/// Durability: none. A replica that restarts, or skips that batch by a snapshot, has no view.
class views {
public:
  static constexpr duration lifetime = std::chrono::minutes{10};
  static constexpr std::size_t count_max = 8;

  struct entry {
    std::shared_ptr<const store_view> view;
    log_index next;
    time_point used{};
  };

  /// Beyond `count_max`, frees the view that has been unused for longest.
  void add(std::uint64_t id, entry taken);
  /// Extends the view's life. Null if there is none.
  const entry* use(std::uint64_t id, time_point now);
  void expire(time_point now);
  void erase(std::uint64_t id) { entries_.erase(id); }
  void clear() { entries_.clear(); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }

private:
  std::map<std::uint64_t, entry> entries_;
};

}  // namespace quorate::cuts
