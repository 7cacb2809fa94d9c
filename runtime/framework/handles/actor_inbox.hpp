// SPDX-License-Identifier: BSD-3-Clause
// Passes values from a backend's callbacks to an actor, in batches.
#pragma once

#include <caf/actor.hpp>
#include <caf/send.hpp>

#include <mutex>
#include <utility>
#include <vector>

namespace quorate {

template <class Value>
class actor_inbox {
public:
  /// Sends `owner` a tick_atom if the inbox was empty. From any thread.
  void push(const caf::actor& owner, Value value) {
    std::unique_lock lock{mutex_};
    values_.push_back(std::move(value));
    const auto was_empty = values_.size() == 1;
    lock.unlock();
    if (was_empty)
      caf::anon_send(owner, caf::tick_atom_v);
  }

  [[nodiscard]] std::vector<Value> take() {
    const std::lock_guard lock{mutex_};
    return std::exchange(values_, {});
  }

private:
  std::mutex mutex_;
  std::vector<Value> values_;
};

}  // namespace quorate
