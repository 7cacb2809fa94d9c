// SPDX-License-Identifier: BSD-3-Clause
// Limits a node's instances of one pool of virtual actors, and chooses those that end.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"

#include <list>
#include <map>
#include <optional>

namespace quorate {

/// The partitions of one pool share it. An instance counts for the user whose call has started it.
/// Invariants: there are at most `keys_max` seats. A user evicts another's instance only if that user has more.
class key_budget {
public:
  /// Has the instances of some seats.
  class holder {
  public:
    /// Ends an idle instance, and releases its seat.
    virtual void retire(std::uint32_t index, time_point now) = 0;

  protected:
    ~holder() = default;
  };

private:
  struct occupant {
    holder* group = nullptr;
    std::uint32_t index = 0;
    std::optional<time_point> idle_since = {};
  };
  struct user_seats {
    std::list<occupant> busy;
    std::list<occupant> idle;  ///< the longest idle first

    [[nodiscard]] std::size_t size() const { return busy.size() + idle.size(); }
  };
  using user_table = std::map<std::string, user_seats, std::less<>>;

public:
  struct seat {
    user_table::iterator user;
    std::list<occupant>::iterator place;
  };

  /// `pool` outlives the budget.
  explicit key_budget(const known_pool& pool) : pool_(pool) {}

  /// Returns a busy seat, for which it may retire an instance. `group` outlives the seat.
  [[nodiscard]] std::optional<seat> take(std::string_view user, holder& group, std::uint32_t index,
                                         time_point now);
  void release(const seat& taken);
  static void set_busy(const seat& taken);
  void set_idle(const seat& taken, time_point now);
  /// Counts the instances that were told to end and have not yet, such as those that are stuck in a handler.
  void count_ending(std::ptrdiff_t change) { ending_ += change; }

  /// Retires the instances that have been idle for long enough. Call it before the groups' `take`.
  void retire_idle(time_point now);
  /// When that has to be called again.
  [[nodiscard]] time_point due() const { return due_; }

  /// The error for a call that has got no seat.
  [[nodiscard]] failure refusal() const;
  /// Whether so many instances have not ended that no further one starts.
  [[nodiscard]] bool is_stuck() const;

  std::uint32_t failures_in_a_row = 0;  ///< of any partition's instances

private:
  /// Returns null if this user may evict nothing.
  [[nodiscard]] const occupant* victim_for(std::string_view user) const;

  const known_pool& pool_;
  user_table users_;  ///< those with seats
  std::size_t seats_ = 0;
  std::ptrdiff_t ending_ = 0;
  time_point due_ = time_point::max();
};

}  // namespace quorate
