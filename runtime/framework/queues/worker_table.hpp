// SPDX-License-Identifier: BSD-3-Clause
// The workers of a queue: their claims, their leases, and which of them to wake.
#pragma once

#include "actors/errors.hpp"
#include "runtime/framework/queues/task_order.hpp"

#include <expected>
#include <string>
#include <vector>

namespace quorate {

/// What a queue's message causes outside its rows.
struct queue_effects {
  struct letter {
    std::string run;  ///< its key
    queue_wire::Message message;
  };

  std::vector<letter> letters;
  std::vector<std::string> woken;         ///< the IDs of workers
  std::optional<std::uint64_t> timer_ms;  ///< in the group's time; 0 cancels it

  /// Tells the task's run that the attempt has ended without an outcome.
  void report_lost(const queue_wire::Task& task);
};

/// It lives for one message.
/// Invariants: only a worker's claim, or the end of its lease, frees one of its slots. A claim takes effect at most once, and
/// none after a later one. While a task is ready and a worker of its type is idle, one has been woken within `wake_patience_ms`.
class worker_table {
public:
  static constexpr std::uint64_t lease_ms = 10'000;
  static constexpr std::uint64_t wake_patience_ms = 200;

  worker_table(queue_store& store, task_order& order, queue_effects& effects)
      : store_(store), order_(order), effects_(effects) {}

  /// Writes nothing if it fails.
  [[nodiscard]] std::expected<queue_wire::Grant, failure> claim(const queue_wire::Claim& request,
                                                                bool may_grant);
  /// Call it at the worker's deadline.
  void check_lease(const std::string& id);
  /// Wakes as many idle workers as the ready tasks need. \pre the groups are saved
  void wake();

private:
  [[nodiscard]] status check(const queue_wire::Claim& request,
                             const std::optional<queue_wire::Worker>& known);
  /// Frees the slots that the claim does not list, and notes those that it lists in vain.
  void release_unlisted(const queue_wire::Claim& request, queue_wire::Worker& worker,
                        queue_wire::Grant& grant);
  void fill_slots(const queue_wire::Claim& request, queue_wire::Worker& worker, queue_wire::Grant& grant);
  void stop_waiting(queue_wire::Worker& worker);
  void renew(const std::string& id, queue_wire::Worker& worker);
  void wake_first(queue_wire::Section& section);

  queue_store& store_;
  task_order& order_;
  queue_effects& effects_;
};

}  // namespace quorate
