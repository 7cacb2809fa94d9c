// SPDX-License-Identifier: BSD-3-Clause
// Decides which connections of a client port may stay, by who uses them.
#pragma once

#include "actors/ids.hpp"
#include "runtime/ports/gateway/fair_share.hpp"

#include <chrono>
#include <functional>
#include <list>
#include <optional>

namespace quorate {

/// Connections that have not authenticated share a small memory budget, and give way to newcomers: first
/// those that have shown no valid credentials, then the oldest. The others count against their user's share.
/// A burst of real clients also fills the budget, but they authenticate one after the other. So new connections wait
/// in the listen queue while that happens, and young ones are evicted only after a stall or during a flood.
/// For the port's thread. It must outlive its seats, or at least their `leave`.
/// Invariant: a seat is in exactly one state; unproven_bytes() is the sum over the unproven seats.
class connection_roster {
public:
  static constexpr std::size_t unproven_bytes_max_default = 12 << 20;
  /// The time that a new connection has for its handshake and its first request before it can be evicted.
  static constexpr duration grace = std::chrono::seconds{1};
  /// A stall: a new connection has waited this long, and no other has authenticated meanwhile.
  static constexpr duration stall = std::chrono::milliseconds{1500};
  /// An anonymous connection of this age is no part of a burst.
  static constexpr duration old_age = std::chrono::seconds{10};
  /// A flood: evictions outnumber authentications by this much, and the last one is recent.
  static constexpr std::size_t flood_evictions = 16;
  static constexpr duration flood_memory = std::chrono::seconds{60};

  /// One connection's entry.
  class seat {
  public:
    /// `evict` closes the connection; the seat has left by then.
    seat(connection_roster& roster, std::function<void()> evict, time_point now);
    ~seat() { leave(); }
    seat(const seat&) = delete;
    seat& operator=(const seat&) = delete;

    [[nodiscard]] bool is_proven() const { return state_ == state::proven; }
    /// Sets the memory that the connection holds. It counts only until `prove`.
    void set_bytes(std::size_t bytes);
    /// A request had no valid credentials, which ends the grace.
    void mark_anonymous();
    /// The connection belongs to `user`, or to the empty name without access control. Returns false, and
    /// changes nothing, if that user has too many connections. The first user keeps it.
    [[nodiscard]] bool prove(std::string_view user);
    /// The connection is closed.
    void leave();

  private:
    friend class connection_roster;
    enum class state : std::uint8_t { newcomer, anonymous, proven, left };

    connection_roster& roster_;
    std::function<void()> evict_;
    time_point opened_;
    state state_ = state::newcomer;
    std::list<seat*>::iterator place_;  ///< in the list of its state, while it is unproven
    std::size_t bytes_ = 0;
    fair_share::ticket share_;
  };

  explicit connection_roster(std::size_t connections_max,
                             std::size_t unproven_bytes_max = unproven_bytes_max_default)
      : shares_(connections_max), unproven_bytes_max_(unproven_bytes_max) {}

  enum class room : std::uint8_t {
    free,   ///< accept the connection
    later,  ///< leave it in the listen queue, until the grace of a newcomer ends
    none,   ///< all connections are authenticated: refuse it
  };
  /// Evicts what is needed for one more connection.
  [[nodiscard]] room make_room(time_point now);
  /// Evicts until the unproven connections are within their budget. Beyond it by a quarter, the grace does
  /// not protect them. Call it after their memory has grown, and not from within a connection's handler.
  void trim(time_point now);

  [[nodiscard]] std::size_t unproven() const { return newcomers_.size() + anonymous_.size(); }
  [[nodiscard]] std::size_t unproven_bytes() const { return unproven_bytes_; }
  [[nodiscard]] bool is_over_budget() const { return unproven_bytes_ > unproven_bytes_max_; }
  [[nodiscard]] std::uint64_t evicted() const { return evicted_; }

private:
  /// Returns null if none may be evicted yet.
  [[nodiscard]] seat* next_victim(time_point now, bool is_urgent) const;
  bool evict_one(time_point now, bool is_urgent = false);

  fair_share shares_;
  std::size_t unproven_bytes_max_;
  std::list<seat*> newcomers_;  ///< oldest first
  std::list<seat*> anonymous_;
  std::size_t unproven_bytes_ = 0;
  std::uint64_t evicted_ = 0;
  std::optional<time_point> waiting_since_;  ///< of a new connection, since the last authentication
  std::size_t excess_evictions_ = 0;
  time_point evicted_at_{};
};

}  // namespace quorate
