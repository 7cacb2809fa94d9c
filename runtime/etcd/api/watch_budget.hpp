// SPDX-License-Identifier: BSD-3-Clause
// Limits the watchers of a node and the memory of their keys, for all users together and for each.
#pragma once

#include "runtime/etcd/api/watch_index.hpp"
#include "runtime/ports/gateway/fair_share.hpp"

#include <variant>

namespace quorate::etcd {

class watch_budget {
public:
  static constexpr std::size_t key_bytes_max_default = 64U << 20;

  /// Destroying it returns a watcher's part of the budget. It may outlive the budget.
  using reservation = std::shared_ptr<void>;

  explicit watch_budget(std::size_t watchers_max, std::size_t key_bytes_max = key_bytes_max_default)
      : watchers_(watchers_max), key_bytes_(key_bytes_max) {}

  /// Returns the reservation for one watcher, or the reason why there is no room. `user` is empty without
  /// access control.
  [[nodiscard]] std::variant<reservation, std::string> reserve(std::string_view user,
                                                               const watched_range& range);

private:
  fair_share watchers_;
  fair_share key_bytes_;
};

}  // namespace quorate::etcd
