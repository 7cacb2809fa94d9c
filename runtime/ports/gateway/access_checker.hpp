// SPDX-License-Identifier: BSD-3-Clause
// Runs a request_guard to its decision, through the steps that an event loop cannot take at once.
#pragma once

#include "runtime/ports/gateway/port_thread.hpp"
#include "runtime/ports/gateway/request_origin.hpp"
#include "runtime/ports/gateway/side_worker.hpp"

namespace quorate {

/// A check that may have to be repeated. Exactly one of `passed`, `denied` and `dropped` is called.
struct repeatable_check {
  request_source source;
  /// Calls the functions of the guard, and returns false as soon as one of them does.
  std::function<bool(request_guard&)> run;
  std::function<void(const request_guard&)> passed;
  std::function<void(const denial&)> denied;  ///< the audit log already has the denial
  std::function<bool()> is_gone;              ///< whether the client no longer waits
  std::function<void()> dropped = {};         ///< it was gone; optional
};

/// For the port's thread. Destroy it before anything that `thread.post` uses.
/// Invariant: a waiter is resumed by a query that reached the node after the waiter arrived.
class access_checker {
public:
  /// All waiters of a turn share one query, so clients with unknown tokens cannot occupy the node.
  static constexpr std::size_t catch_ups_max = 8;
  static constexpr std::size_t password_checks_max = 4'096;

  /// The references must outlive the object.
  access_checker(access_control& access, const port_thread& thread) : access_(access), thread_(thread) {}

  /// Ends the check at once if it can. `current`: see request_guard.
  void check(const std::shared_ptr<repeatable_check>& check, bool current);
  /// Continues a check whose first run has stopped in `guard`.
  void resume(const std::shared_ptr<repeatable_check>& check, const request_guard& guard, bool current);

  /// Calls `done` in a later turn, once the node knows every earlier change of users or has failed to learn it.
  void catch_up(std::function<void()> done);
  /// Verifies a password on another thread, and calls `done` in a later turn. A denial is recorded with
  /// `audited` by then.
  void verify(std::shared_ptr<password_check> password, audit_entry audited,
              std::function<void(std::optional<denial>)> done);

  /// For the channel: if a query is due, returns the function that takes its reply.
  [[nodiscard]] std::function<void(const client_reply&)> begin_catch_up();

private:
  access_control& access_;
  const port_thread& thread_;
  std::vector<std::function<void()>> waiters_;  ///< for the next query
  std::size_t catch_ups_ = 0;                   ///< in flight
  side_worker verifier_;                        ///< last, because its jobs use the other members
};

}  // namespace quorate
