// SPDX-License-Identifier: BSD-3-Clause
// Linearizable reads that wait for a barrier.
#pragma once

#include "actors/ensure.hpp"
#include "actors/traffic.hpp"
#include "protocols/messages.hpp"

#include <deque>
#include <optional>

namespace quorate {

/// Many reads share one barrier. On a local network one barrier is open at a time. Where a barrier takes 5 ms
/// or more, they overlap, so that a read does not wait for an earlier barrier before its own begins.
/// Invariant: a read is let go only by a barrier that was asked for after the read had come.
class pending_reads {
public:
  /// Allows `barriers_max` open barriers. `quorum` is the round trip to the nearest majority, and `longest`
  /// that to the farthest member.
  void set_links(std::size_t barriers_max, duration quorum, duration longest);
  void add(query read) { next_.push_back(std::move(read)); }
  /// Nobody waits any more. \returns what to tell the learner where a barrier is open
  [[nodiscard]] std::optional<barrier> clear();
  /// The edge has answered these itself. \returns what to tell the learner where nobody waits for the open
  /// barrier any more: it asks no further
  [[nodiscard]] std::optional<barrier> drop(const std::vector<token>& ids);

  /// The barrier to ask for now: where reads wait, and none is open or another may overlap.
  [[nodiscard]] std::optional<barrier> open(time_point now);
  /// When to call `open` again, if reads wait only for the interval between two barriers.
  [[nodiscard]] std::optional<time_point> next_opening() const;
  /// The one to ask for instead of the open one, which has become void; nothing where none is open.
  [[nodiscard]] std::optional<barrier> reopen(time_point now);
  /// The open one, where it was asked for that long ago: asking again is harmless.
  [[nodiscard]] std::optional<barrier> overdue(time_point now, duration after) const;
  /// Closes this barrier and all earlier ones, and returns their reads; none if it is not open.
  [[nodiscard]] std::vector<query> reached(token id);
  /// The same, and records how long the barrier took.
  [[nodiscard]] std::vector<query> reached(token id, time_point now);

  /// The IDs of all reads that wait.
  [[nodiscard]] std::vector<token> ids() const;
  /// Returns copies of those of these reads that still wait.
  [[nodiscard]] std::vector<query> find(const std::vector<token>& ids) const;

  [[nodiscard]] bool empty() const { return earlier_.empty() && behind_.empty() && next_.empty(); }
  /// \pre what `open` returns has been asked for
  void verify() const {
    QUORATE_ENSURE(open_ != token{} || empty(), "a read waits, and no barrier is open for it");
    QUORATE_ENSURE(open_.value <= count_, "a barrier is open that was never asked for");
  }

private:
  friend struct testing::spoil<pending_reads>;

  struct earlier_barrier {
    token id;
    time_point asked{};
    std::vector<query> reads;
  };

  template <class Visit>
  void for_each(Visit visit) const;
  barrier start(time_point now);
  [[nodiscard]] barrier newest() const { return {open_, earlier_.empty() ? token{} : earlier_.front().id}; }

  std::size_t barriers_max_ = 1;
  duration quorum_{};
  duration longest_{};
  duration took_{};                      ///< by the last barrier that was reached
  std::deque<earlier_barrier> earlier_;  ///< still open, oldest first
  token open_;                           ///< the newest; 0: none
  std::uint64_t count_ = 0;
  time_point asked_{};
  std::vector<query> behind_;  ///< wait for the open barrier
  std::vector<query> next_;    ///< came after it was asked for
};

}  // namespace quorate
