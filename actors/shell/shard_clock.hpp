// SPDX-License-Identifier: BSD-3-Clause
// A group clock that the actors of one shard share across threads.
#pragma once

#include "actors/group_clock.hpp"

#include <caf/actor_clock.hpp>

#include <mutex>

namespace quorate {

/// A `group_clock` on top of CAF's clock. Thread-safe: it reads that clock under its lock, so no caller sees time go back.
class shard_clock {
public:
  /// `source` outlives it.
  explicit shard_clock(const caf::actor_clock& source) : source_(source) {}

  [[nodiscard]] time_point now() const {
    const std::lock_guard lock{mutex_};
    return clock_.now(node_now());
  }
  [[nodiscard]] bool asleep() const {
    const std::lock_guard lock{mutex_};
    return clock_.asleep();
  }
  [[nodiscard]] std::optional<time_point> due_at(time_point at) const {
    const std::lock_guard lock{mutex_};
    return clock_.due_at(at);
  }
  /// After waking it, send `start_role` to the shard's actors, so that they set their alarms again.
  void set_asleep(bool asleep) {
    const std::lock_guard lock{mutex_};
    clock_.set_asleep(asleep, node_now());
  }

private:
  [[nodiscard]] time_point node_now() const {
    return std::chrono::duration_cast<time_point>(source_.now().time_since_epoch());
  }

  const caf::actor_clock& source_;
  mutable std::mutex mutex_;
  group_clock clock_;
};

}  // namespace quorate
