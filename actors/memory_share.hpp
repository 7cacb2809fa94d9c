// SPDX-License-Identifier: BSD-3-Clause
// One replica's part of a memory budget that all shards of a node have in common.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>

namespace quorate {

/// Divides the limit of a cache by the number of replicas that have such a cache. That number changes while they run, so
/// a cache asks each time that it grows. Copies refer to the same number, and may be used on any thread.
class memory_share {
public:
  /// The whole budget, as group 0 has it.
  memory_share() = default;
  /// A share among as many replicas as `set_replicas` says.
  [[nodiscard]] static memory_share among_replicas() {
    memory_share share;
    share.replicas_ = std::make_shared<std::atomic<std::size_t>>(1);
    return share;
  }

  /// Has no effect on the whole budget.
  void set_replicas(std::size_t count) const {
    if (replicas_)
      replicas_->store(std::max<std::size_t>(count, 1), std::memory_order_relaxed);
  }
  [[nodiscard]] std::size_t of(std::size_t bytes) const {
    return replicas_ ? bytes / replicas_->load(std::memory_order_relaxed) : bytes;
  }
  [[nodiscard]] bool is_whole() const { return !replicas_; }

private:
  std::shared_ptr<std::atomic<std::size_t>> replicas_;
};

}  // namespace quorate
