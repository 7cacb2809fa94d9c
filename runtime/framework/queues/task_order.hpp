// SPDX-License-Identifier: BSD-3-Clause
// Decides which task of a queue comes next, within its limits.
#pragma once

#include "runtime/framework/queues/queue_store.hpp"
#include "runtime/framework/queues/rate_limit.hpp"

#include <map>
#include <optional>
#include <string>

namespace quorate {

enum class claim_end : std::uint8_t {
  returned,  ///< the task goes back to its place
  finished,  ///< it stays until its run confirms that, since the worker's report may have failed
  lost,      ///< it is erased, and the caller tells its run
};

/// A group's tasks wait in lanes, and the lanes wait in rings for their turn. A group at its limit leaves the rings, so no
/// operation passes over its tasks. It lives for one message.
///
/// Invariants: a lane with waiting tasks is in its ring, unless its group is at a limit. A group that only its rate holds back has
/// a deadline. The counts of running tasks are those of the workers' slots.
class task_order {
public:
  explicit task_order(queue_store& store) : store_(store), head_(store.head()) {}

  /// Does nothing if the queue has this attempt.
  void add(queue_wire::Task task);
  /// Erases the attempt, and returns it if so. A worker that has it keeps its slot.
  std::optional<queue_wire::Task> remove(const effect_wire::Ticket& ticket, bool only_if_waiting);
  /// Lets the groups whose slots were released take part in the next `take`.
  void join_rings();
  /// Returns the next task of this type, and counts it as running. After many groups at their limits, it may return nothing although
  /// a later call would not.
  [[nodiscard]] std::optional<queue_wire::Task> take(queue_wire::Section& section, bool with_suspects);
  /// Returns the slot's task, unless that has been removed.
  [[nodiscard]] std::optional<queue_wire::Task> task_in(const queue_wire::Worker::Slot& slot) const;
  /// Frees a worker's slot, and returns as `task_in`.
  std::optional<queue_wire::Task> release(const queue_wire::Worker::Slot& slot, claim_end how);
  /// Puts a finished task back in its place, because its run has not removed it in time.
  void return_unconfirmed(const std::string& id);

  /// At least 1 if `take` would return a task, and at most the number of those that wait.
  [[nodiscard]] std::uint64_t ready_tasks(queue_wire::Section& section);
  /// When the queue's rate allows the next task. Nothing unless that is all which waiting tasks lack.
  [[nodiscard]] std::optional<std::uint64_t> rate_allows_ms() const;

  /// The group is stored, and follows its limits, from `save_groups` on.
  [[nodiscard]] queue_wire::Group& group(const std::string& name);
  void save_groups();

private:
  struct read_group {
    queue_wire::Group row;
    bool is_stored = false;
  };

  [[nodiscard]] rate_limit queue_rate() const;
  [[nodiscard]] rate_limit rate_of(const queue_wire::Group& of) const;
  [[nodiscard]] bool has_free_slot(const queue_wire::Group& of) const;
  [[nodiscard]] bool may_begin(const queue_wire::Group& of) const;
  /// How many more tasks the limits of the whole queue allow.
  [[nodiscard]] std::uint64_t capacity() const;
  /// Whether a task of another type comes first, and has a worker. Limits would otherwise let one type starve the others.
  [[nodiscard]] bool yields(queue_wire::Section& section);

  void begin_waiting(const queue_wire::Task& task, const std::string& id);
  void end_waiting(const queue_wire::Task& task);
  void forget(const queue_wire::Task& task, const std::string& id);
  void join_rings(const std::string& name, queue_wire::Group& of);
  void leave_ring(queue_wire::Lane& lane);
  [[nodiscard]] queue_wire::Task take_from(const std::string& name, queue_wire::Lane& lane, bool has_rivals);
  [[nodiscard]] std::uint64_t deadline_of(const queue_wire::Group& of) const;

  queue_store& store_;
  queue_wire::Head& head_;
  std::map<std::string, read_group> groups_;
  std::size_t passed_lanes_ = 0;
};

}  // namespace quorate
