// SPDX-License-Identifier: BSD-3-Clause
// Lets requests wait for one of a limited number of slots, with users taking turns.
#pragma once

#include "runtime/ports/gateway/fair_share.hpp"

#include <deque>

namespace quorate {

/// Invariant: one user's items get their slots in the order of their arrival.
template <class Item>
class fair_queue {
public:
  explicit fair_queue(std::size_t slots) : slots_(slots) {}

  /// Returns a slot, unless the user has to wait for one.
  [[nodiscard]] std::optional<fair_share::ticket> try_take(std::string_view user) {
    return waiting_.contains(user) ? std::nullopt : slots_.take(user);
  }

  void wait(const std::string& user, Item item) {
    waiting_[user].push_back(std::move(item));
    ++size_;
  }

  /// Calls `start(item, ticket)` for waiting items while there are slots. It may return the ticket at once,
  /// but must not use the queue.
  template <class Start>
  void serve(Start start) {
    for (std::size_t passed_over = 0; passed_over < waiting_.size();) {
      auto next = waiting_.upper_bound(last_served_);
      if (next == waiting_.end())
        next = waiting_.begin();
      auto slot = slots_.take(next->first);
      if (!slot && slots_.used() >= slots_.capacity())
        return;
      last_served_ = next->first;
      if (!slot) {
        ++passed_over;
        continue;
      }
      passed_over = 0;
      auto item = std::move(next->second.front());
      next->second.pop_front();
      --size_;
      if (next->second.empty())
        waiting_.erase(next);
      start(std::move(item), std::move(*slot));
    }
    QUORATE_ENSURE(waiting_.empty() == (size_ == 0), "a user waits without an item");
  }

  [[nodiscard]] std::size_t waiting() const { return size_; }

private:
  fair_share slots_;
  std::map<std::string, std::deque<Item>, std::less<>> waiting_;  ///< without empty queues
  std::size_t size_ = 0;
  std::string last_served_;
};

}  // namespace quorate
