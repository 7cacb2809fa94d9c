// SPDX-License-Identifier: BSD-3-Clause
// Decides when an event reader's jobs begin an attempt, and tracks the calls that are open at its receiver.
#pragma once

#include "runtime/framework/handles/event_lane.hpp"

#include <caf/error.hpp>

#include <map>

namespace quorate {

/// Each attempt is one call. This class enters its result in the lane's window; the event reader sends the request.
/// A lane must stay in place while it has open calls, also after it has left `lanes`.
class job_attempts {
public:
  using instant = event_lane::instant;
  using job = job_window::job;

  /// See consumer_options for the limits.
  job_attempts(const std::deque<event_lane>& lanes, duration handler_timeout, std::uint32_t attempts_max)
      : lanes_(lanes), handler_timeout_(handler_timeout), attempts_max_(attempts_max) {}

  /// Advances a running job towards its next attempt. Returns when to ask again, or nothing if it may begin now.
  [[nodiscard]] std::optional<instant> prepare(job& next, instant now) const;
  /// Begins the attempt that `prepare` has allowed, and returns the number of its call.
  [[nodiscard]] std::uint64_t open(event_lane& one, job& next, instant now);
  /// Notes the receiver's response. Returns the call's lane, or null if the call was overdue or withdrawn.
  /// Unless an error `counts`, it uses no attempt.
  [[nodiscard]] event_lane* finish(std::uint64_t number, const caf::error& error, bool counts, instant now);
  /// Returns the earliest deadline of the lane's calls. If attempts are counted, it first fails those that are overdue.
  [[nodiscard]] instant check_deadlines(event_lane& one, instant now);
  /// Returns when the lane's oldest open call counts as long; see event_lane::has_long_call.
  [[nodiscard]] instant long_call_at(const event_lane& one) const;
  /// Ends all open calls without counting their attempts.
  void withdraw_all();
  [[nodiscard]] bool has_open_calls() const { return !calls_.empty(); }

private:
  using stage = job_window::stage;

  struct call {
    event_lane* of = nullptr;
    std::uint64_t round = 0;
    std::uint64_t position = 0;
    instant deadline{};
    instant began{};
  };

  /// Whether this job may be the one that has ended earlier workers. Two of them never run together, so that it
  /// does not take others with it to the dead letters.
  [[nodiscard]] bool is_suspect(const job& next) const;
  [[nodiscard]] bool runs_suspect() const;
  /// Forgets an open call, and returns its job unless the window has dropped that.
  job* close_call(std::uint64_t number);

  const std::deque<event_lane>& lanes_;
  duration handler_timeout_;
  std::uint32_t attempts_max_;
  std::map<std::uint64_t, call> calls_;  ///< numbered in the order of sending
  std::uint64_t calls_sent_ = 0;
};

}  // namespace quorate
