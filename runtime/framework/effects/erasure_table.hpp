// SPDX-License-Identifier: BSD-3-Clause
// The marks that hide what an erased or cleared key has left in a group's tables.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"

namespace quorate {

inline constexpr std::uint32_t erasure_level = 10;

namespace limits {
inline constexpr int erased_prefixes_max = 256;  ///< of a group, until its next sweep has ended
}

/// Adds marks. A mark takes constant time, and erasure_sweep.hpp later writes its effect into the rows.
class erasure_table {
public:
  /// `head` is that of `rows`, with the current time. The caller saves it.
  erasure_table(machine_state& rows, effect_wire::Head& head, log_index index)
      : rows_(rows), head_(head), index_(index) {}

  /// Hides the key's events up to `event_last` from the readers of only some keys. Those of the last seconds follow later, so
  /// that a wait still gets them.
  void clear(const effect_wire::Address& owner, std::uint64_t event_last);
  /// Hides all of its events, dead letters and remembered responses at once, and has them removed.
  void erase(const effect_wire::Address& owner);
  /// The same for all keys with this prefix. Returns false, and does nothing, at `limits::erased_prefixes_max`.
  [[nodiscard]] bool erase_prefix(const std::string& actor, const std::string& prefix);
  /// Keeps a hash of the ID of a signal to an erased run, for the lifetime of an idempotency key.
  void keep_signal_id(const effect_wire::Address& owner, std::string_view id);
  [[nodiscard]] bool has_signal_id(const effect_wire::Address& owner, std::string_view id) const;

  [[nodiscard]] effect_wire::Erasures read() const;
  void save(const effect_wire::Erasures& summary);
  /// Makes the event streams drop the rows that they keep in memory.
  void renew_streams();

private:
  [[nodiscard]] effect_wire::ErasureMark::Bound bound_at(std::uint64_t event_last) const;
  /// Returns the key's mark, and counts it in `summary` if it is new.
  [[nodiscard]] effect_wire::ErasureMark mark_of(const std::string& row,
                                                 effect_wire::Erasures& summary) const;
  void save_erasure(effect_wire::Erasures& summary);

  machine_state& rows_;
  effect_wire::Head& head_;
  log_index index_;
};

/// Tells what the marks hide. `rows` are those of the actors' service, and outlive it.
class erasure_marks {
public:
  erasure_marks(const store_view& rows, const effect_wire::Head& head);

  [[nodiscard]] const effect_wire::Erasures& summary() const { return summary_; }
  [[nodiscard]] effect_wire::Event::Visibility visibility_of(const effect_wire::Event& event) const;
  [[nodiscard]] bool hides_dead_letter(std::uint64_t number, const effect_wire::Letter& letter) const;
  /// For the response to a command of this batch with the routing key "ACTOR/KEY".
  [[nodiscard]] bool hides_response(std::string_view key, log_index index) const;
  /// Returns the bound of the latest erasure of a prefix of "ACTOR/KEY". It is empty if there is none.
  [[nodiscard]] effect_wire::ErasureMark::Bound bound_of_prefixes(std::string_view key) const;
  /// Returns "ACTOR/NAME" of a consumer that has yet to handle the event.
  [[nodiscard]] std::optional<std::string> consumer_of(const effect_wire::Event& event) const;

private:
  [[nodiscard]] effect_wire::ErasureMark mark_of(std::string_view key) const;

  const store_view& rows_;
  effect_wire::Erasures summary_;
};

}  // namespace quorate
