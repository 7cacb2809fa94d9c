// SPDX-License-Identifier: BSD-3-Clause
// Lets calls wait for their part of a memory budget.
#pragma once

#include "runtime/etcd/grpc/buffer_account.hpp"

#include <cstdint>
#include <functional>
#include <map>

namespace quorate {

/// The requests for room in one pool. Those of one account are granted in order, and accounts take turns.
/// Invariant: no line is empty.
class room_queue {
public:
  using clock = std::chrono::steady_clock;
  using ticket = std::uint64_t;  ///< never 0

  /// Whether a request may take its room without waiting.
  [[nodiscard]] bool is_free(const buffer_account& account, std::size_t bytes) const {
    return lines_.empty() && account.can_reserve(bytes);
  }
  /// `grant` adds the bytes to the account, and does not use the queue. The account outlives the request.
  [[nodiscard]] ticket add(const buffer_account& account, std::size_t bytes, clock::time_point now,
                           std::function<void()> grant);
  /// \pre the request has not been granted
  void remove(const buffer_account& account, ticket request);

  /// Grants all requests that fit.
  void serve(clock::time_point now);
  /// Whether an account has been waiting since `time` for room that other accounts hold.
  [[nodiscard]] bool is_blocked_since(clock::time_point time) const;

private:
  struct waiter {
    std::size_t bytes = 0;
    std::function<void()> grant;
  };
  struct line {
    std::map<ticket, waiter> waiters;
    clock::time_point moved_at;
  };

  std::map<const buffer_account*, line> lines_;
  const buffer_account* last_served_ = nullptr;
  ticket last_ticket_ = 0;
};

}  // namespace quorate
