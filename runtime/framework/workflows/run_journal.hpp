// SPDX-License-Identifier: BSD-3-Clause
// A run's recorded steps and waiting signals, as one replay sees them.
#pragma once

#include "runtime/framework/workflows/run_store.hpp"

#include <span>

namespace quorate {

/// Reads all rows in its constructor.
class run_journal {
public:
  using signal_map = std::map<std::uint64_t, workflow_wire::Signal>;
  using subjects = std::span<const std::int32_t>;

  /// `stored` must outlive this object, and stay unchanged.
  explicit run_journal(const run_store& stored);

  [[nodiscard]] std::string_view input() const;
  [[nodiscard]] const workflow_wire::Step& entry_at(std::size_t position) const {
    return *entries_.at(position);
  }
  /// The same, except for a started step, which may also be a new one.
  [[nodiscard]] const workflow_wire::Step& state_at(std::size_t position) const;
  [[nodiscard]] int open_started() const { return open_started_; }
  /// Adds one that the replay has begun. `step` must outlive this object.
  void add_started(std::size_t position, const workflow_wire::Step& step);

  /// Whether each is a signal, or a step that the function has started before the position `end`. The functions below need that.
  [[nodiscard]] bool has_started(subjects list, std::size_t end) const;
  [[nodiscard]] bool are_questions(subjects list) const;
  /// Whether earlier waits have shown the function that these steps have ended.
  [[nodiscard]] bool are_seen(subjects list) const;
  /// Notes what an ended wait shows, and returns the size of the results that are new to the function.
  [[nodiscard]] std::size_t see_ends(const workflow_wire::Step& wait);

  /// Returns whether a new wait ends at once, and then sets its winner: the subject that has ended or arrived first.
  [[nodiscard]] bool decide(workflow_wire::Step& wait) const;
  /// Returns whether a signal waits for a new `receive`. The oldest one then becomes its outcome, and moves to `taken`.
  [[nodiscard]] bool take_signal(workflow_wire::Step& step, signal_map& taken);

private:
  struct started_state {
    const workflow_wire::Step* step = nullptr;
    bool is_seen = false;
  };

  void add_page(const workflow_wire::Page& page);

  const workflow_wire::Run& run_;
  std::vector<workflow_wire::Page> pages_;
  signal_map signals_;
  std::vector<const workflow_wire::Step*> entries_;
  std::map<std::int64_t, started_state> started_;  ///< by position
  int open_started_;
};

}  // namespace quorate
