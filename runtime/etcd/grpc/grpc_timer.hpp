// SPDX-License-Identifier: BSD-3-Clause
// Timers of a gRPC server's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace quorate {

/// Pending actions, ordered by their time and then by their creation.
using grpc_timer_queue =
    std::map<std::pair<std::chrono::steady_clock::time_point, std::uint64_t>, std::function<void()>>;

/// Owns an action that `grpc_server::after` has scheduled. Destroying or overwriting the timer cancels the
/// action; the action itself may do so. A timer may outlive its server.
class [[nodiscard]] grpc_timer {
public:
  grpc_timer() = default;
  grpc_timer(std::weak_ptr<grpc_timer_queue> queue, grpc_timer_queue::key_type key)
      : queue_(std::move(queue)), key_(std::move(key)) {}
  ~grpc_timer() { cancel(); }
  grpc_timer(grpc_timer&&) noexcept = default;
  grpc_timer& operator=(grpc_timer&& other) noexcept {
    if (this != &other) {
      cancel();
      queue_ = std::move(other.queue_);
      key_ = other.key_;
    }
    return *this;
  }

  /// Whether the action has neither begun nor been cancelled.
  [[nodiscard]] bool pending() const {
    const auto queue = queue_.lock();
    return queue && queue->contains(key_);
  }
  void cancel() {
    // The action is destroyed after its removal, because it may own other timers.
    if (const auto queue = std::exchange(queue_, {}).lock())
      static_cast<void>(queue->extract(key_));
  }
  /// Lets the action run without an owner.
  void detach() { queue_.reset(); }

private:
  std::weak_ptr<grpc_timer_queue> queue_;
  grpc_timer_queue::key_type key_{};
};

}  // namespace quorate
