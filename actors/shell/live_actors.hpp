// SPDX-License-Identifier: BSD-3-Clause
// The actors that an owner must end when it stops.
#pragma once

#include <caf/actor_control_block.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <vector>

namespace quorate {

/// Holds each actor until it ends. Thread-safe. A shared_ptr must own it.
class live_actors : public std::enable_shared_from_this<live_actors> {
public:
  /// After `close`, tells the actor to end and returns false.
  bool add(const caf::strong_actor_ptr& actor);
  /// Returns the actors that have not ended, oldest first.
  [[nodiscard]] std::vector<caf::strong_actor_ptr> close();

private:
  std::mutex mutex_;
  std::map<caf::actor_id, caf::strong_actor_ptr> actors_;
  bool closed_ = false;
};

}  // namespace quorate
