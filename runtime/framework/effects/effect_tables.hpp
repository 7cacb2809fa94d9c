// SPDX-License-Identifier: BSD-3-Clause
// The timers, messages and dead letters in a group's replicated state.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/framework/effects/effect_rows.hpp"

#include <algorithm>

namespace quorate {

namespace limits {

inline constexpr std::uint64_t outbox_letters_max =
    100'000;  ///< of a group; beyond, clients' commands cannot add any
inline constexpr std::uint64_t outbox_bytes_max = std::uint64_t{64} << 20;
/// Of a group below `actor_lifecycle_level`, which drops the oldest.
inline constexpr std::uint64_t dead_letters_max = 10'000;
inline constexpr std::uint64_t dead_letter_bytes_max = std::uint64_t{64} << 20;

}  // namespace limits

/// Reads the head when it is constructed and writes it in `save`, so only one object may be in use per state.
/// Invariants: a timer's row by name refers to its row by due time, or to its dead letter. The head's counts and lowest
/// keys are exact. Its time never decreases.
class effect_tables {
public:
  using letter = effect_wire::Letter;

  explicit effect_tables(machine_state& rows);

  [[nodiscard]] effect_wire::Head& head() { return head_; }
  void save();

  /// Returns the group's time, after raising it to at least `time_ms`.
  std::uint64_t advance_time(std::uint64_t time_ms);

  /// Replaces the timer with the same address and name. \pre `timer` has a name, and is due at its `time_ms`
  void schedule(letter timer);
  /// Returns whether there was such a timer. One that belongs to another shard is erased too, but does not count.
  bool cancel(const effect_wire::Address& owner, std::string_view name);
  void cancel_all(const effect_wire::Address& owner);
  /// Removes and returns the earliest timer, if it is due and was set while Head::timer_next was below `set_before`.
  [[nodiscard]] std::optional<letter> take_due_timer(std::uint64_t set_before = UINT64_MAX);

  /// Appends to the inbox if `is_local`, and to the outbox otherwise. \pre the head has a source
  void post(letter message, bool is_local);
  /// Removes and returns the oldest letter of the inbox.
  [[nodiscard]] std::optional<letter> take_local_letter();
  /// Undoes the last `take_due_timer` or `take_local_letter`, which has returned `taken`.
  void put_back(const letter& taken, bool is_timer);
  /// \pre the inbox has a letter with this number, of this size
  void erase_local_letter(std::uint64_t number, std::size_t bytes);
  /// Erases these letters from the outbox. Returns whether it had any of them.
  bool acknowledge(std::span<const std::uint64_t> numbers);

  /// A timer keeps its name, by which it can be cancelled or replaced, unless a later timer has taken it.
  void add_dead_letter(const letter& dead);
  /// Returns whether it was a timer that had kept its name. \pre there is a dead letter with this number
  bool erase_dead_letter(std::uint64_t number);

private:
  void insert_timer(const letter& timer);
  /// `position` is the value of the row by name.
  void erase_timer(const std::string& name_key, const std::string& position);
  /// Returns the lowest key of `table` from `from` on, without the table's prefix. \pre there is one
  [[nodiscard]] std::string first_key(std::string_view table, std::string_view from) const;
  /// Returns the lowest number of `table`, or else `next`, after its first row was erased. `holes` includes that row.
  [[nodiscard]] std::uint64_t first_after(std::string_view table, std::uint64_t erased, std::uint64_t next,
                                          std::uint64_t holes) const;
  void erase_letter(std::string key, std::size_t bytes);

  machine_state& rows_;
  effect_wire::Head head_;
};

/// Returns the head in the rows of the actors' service; an empty one if there is none.
[[nodiscard]] effect_wire::Head read_effects_head(const store_view& rows);

[[nodiscard]] inline std::uint64_t dead_letters_in(const effect_wire::Head& head) {
  return head.dead_next() - head.dead_first() - head.dead_holes();
}

/// `position` is the value of the timer's row by name.
[[nodiscard]] inline bool has_timer_failed(std::string_view position) {
  return position.size() == sizeof(std::uint64_t);
}

[[nodiscard]] inline bool is_copy_of(const effect_wire::Head& head, std::string_view keyspace) {
  return std::ranges::find(head.originals(), keyspace) != head.originals().end();
}

/// The inbox counts too.
[[nodiscard]] inline bool is_outbox_full(const effect_wire::Head& head) {
  return head.letters() >= limits::outbox_letters_max || head.letter_bytes() >= limits::outbox_bytes_max;
}

/// Whether a Tick would continue the adoption of tasks. That leaves most of the outbox to clients.
[[nodiscard]] inline bool is_adopting_tasks(const effect_wire::Head& head) {
  return head.has_task_adoption() && head.letters() < limits::outbox_letters_max / 2 &&
         head.letter_bytes() < limits::outbox_bytes_max / 2;
}
[[nodiscard]] inline bool is_upgrading_workflows(const effect_wire::Head& head) {
  return is_adopting_tasks(head) || head.has_run_indexing();
}

/// What the name rows of all timers of an actor start with, and of those with one key.
[[nodiscard]] std::string timer_names_of(std::string_view actor);
[[nodiscard]] std::string timer_names_of(const effect_wire::Address& owner);

/// Returns the newest dead letters, up to about 1 MiB.
[[nodiscard]] effect_wire::DeadLetters read_dead_letters(const store_view& rows);

}  // namespace quorate
