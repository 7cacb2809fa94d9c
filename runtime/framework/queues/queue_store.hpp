// SPDX-License-Identifier: BSD-3-Clause
// Changes the rows of one task queue, for one message.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/framework/queues/queue_rows.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Reads the head when it is constructed, and leaves saving it to its owner.
/// Invariants: the queue's time never decreases, also when the group's is reset. A Line counts its rows exactly, and has none
/// below `first`. No deadline precedes Head::check_ms.
class queue_store : public queue_rows {
public:
  /// The row of a Group or a Worker that has to be looked at.
  struct deadline {
    queue_table table = queue_table::group;
    std::string name;
  };

  queue_store(machine_state& rows, std::string_view workflow, std::string_view name,
              std::uint64_t group_time_ms);

  [[nodiscard]] queue_wire::Head& head() { return head_; }
  [[nodiscard]] std::uint64_t now_ms() const { return head_.now_ms(); }
  /// The time since the previous message.
  [[nodiscard]] std::uint64_t gap_ms() const { return gap_ms_; }
  [[nodiscard]] std::uint64_t next_number();
  /// Returns null if the queue has neither tasks nor workers of this type.
  [[nodiscard]] queue_wire::Section* find_section(std::string_view type);
  [[nodiscard]] queue_wire::Section& section(const std::string& type);

  void put(queue_table table, std::string_view rest, std::string row) {
    state_.put(key(table, rest), std::move(row));
  }
  void erase(queue_table table, std::string_view rest = {}) { state_.erase(key(table, rest)); }

  // These three take constant time, except that `front` passes over the gaps which the other two have left.

  /// \pre the line has no entry with this number
  void insert(queue_wire::Line& line, std::uint64_t number, std::string entry);
  /// \pre it has one
  void remove(queue_wire::Line& line, std::uint64_t number);
  /// Returns the first entry, whose number is then `line.first()`. \pre it is not empty
  [[nodiscard]] std::string front(queue_wire::Line& line) const;

  /// Moves a deadline. The time 0 stands for none.
  void move_deadline(queue_table table, std::string_view name, std::uint64_t from_ms, std::uint64_t to_ms);
  /// Erases and returns the first deadlines that have passed.
  [[nodiscard]] std::vector<deadline> take_due_deadlines(std::size_t count_max);

private:
  machine_state& state_;
  queue_wire::Head head_;
  std::uint64_t gap_ms_ = 0;
};

}  // namespace quorate
