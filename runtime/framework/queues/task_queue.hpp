// SPDX-License-Identifier: BSD-3-Clause
// Executes one message of a task queue.
#pragma once

#include "runtime/framework/queues/worker_table.hpp"

namespace quorate {

/// A shard refuses clients' starts for this long after a queue has said that it is full.
inline constexpr std::uint64_t full_queue_notice_ms = 5'000;

/// Call one function for the message, and then `finish` unless that has failed.
/// Invariants: a task leaves the queue only if its run says so or is told, or if a worker has finished it. A queue with a
/// deadline has a timer that is not later. A queue without tasks, workers, settings and a used rate has no rows.
class task_queue {
public:
  /// A queue of a paused group grants no tasks.
  task_queue(machine_state& rows, std::string_view workflow, std::string_view name,
             std::uint64_t group_time_ms, bool is_paused);
  task_queue(const task_queue&) = delete;
  task_queue& operator=(const task_queue&) = delete;

  /// `shard` is that of the task's run.
  void offer(queue_wire::Task task, std::uint32_t shard);
  void done(const queue_wire::Message::Done& message);
  void run_timer();
  [[nodiscard]] std::expected<queue_wire::Grant, failure> claim(const queue_wire::Claim& request) {
    return workers_.claim(request, !is_paused_);
  }
  [[nodiscard]] status configure(const queue_wire::Configure& change);

  [[nodiscard]] queue_effects finish();

private:
  void tell_full(const std::string& run);
  void recheck_groups();
  [[nodiscard]] std::uint64_t next_timer_ms() const;

  std::string_view name_;
  bool is_paused_;
  queue_store store_;
  queue_wire::Head& head_ = store_.head();
  queue_effects effects_;
  task_order order_{store_};
  worker_table workers_{store_, order_, effects_};
};

}  // namespace quorate
