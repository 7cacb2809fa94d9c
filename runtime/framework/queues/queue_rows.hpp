// SPDX-License-Identifier: BSD-3-Clause
// The layout of one task queue's rows.
#pragma once

#include "actors/store.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/queues/queue_requests.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// The letter that follows the queue's prefix in a row's key.
enum class queue_table : char {
  head = 'h',
  task = 't',      ///< + task_row_id: a Task that waits, that a worker has, or that is finished
  finished = 'f',  ///< + task_row_id: the deadline for the run to confirm that a worker has reported the Task
  age = 'a',       ///< + serial: the task_row_id of each Task that waits
  entry = 'l',     ///< + the ID of a Line + a number
  group = 'g',     ///< + name: a Group with tasks, own limits or a used rate
  worker = 'w',    ///< + ID: a Worker
  deadline = 'x',  ///< + time + the key of a Group, a Worker or a finished Task: empty
};

/// Names an attempt. A repeated offer has the same ID.
[[nodiscard]] std::string task_row_id(const effect_wire::Ticket& ticket);

[[nodiscard]] inline bool has_limit(const queue_wire::Limits& given) {
  return given.has_concurrency() || given.has_rate();
}
[[nodiscard]] inline bool has_group_limits(const queue_wire::Head& head) {
  return has_limit(head.settings().group_limits()) || head.groups_with_limits() > 0;
}
[[nodiscard]] std::uint64_t waiting_tasks(const queue_wire::Head& head);
[[nodiscard]] std::uint64_t waiting_max(const queue_wire::Head& head);
[[nodiscard]] bool is_queue_full(const queue_wire::Head& head);

/// Reads them. `rows` are those of the actors' service, and outlive it.
class queue_rows {
public:
  queue_rows(const store_view& rows, std::string_view workflow, std::string_view name);

  [[nodiscard]] std::string key(queue_table table, std::string_view rest = {}) const;
  [[nodiscard]] std::optional<std::string> get(queue_table table, std::string_view rest = {}) const {
    return rows_.get(key(table, rest));
  }
  template <class Message>
  [[nodiscard]] std::optional<Message> read(queue_table table, std::string_view rest = {}) const {
    return get(table, rest).transform(effect_rows::parse<Message>);
  }
  /// Calls `visit` with the rest of each key from `from` on, and its row, while that returns true.
  void scan(queue_table table, std::string_view from,
            const std::function<bool(std::string_view rest, std::string_view row)>& visit) const;

private:
  const store_view& rows_;
  std::string prefix_;
};

}  // namespace quorate
