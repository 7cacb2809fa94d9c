// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/login_limits.hpp"

#include <algorithm>

namespace quorate {

duration login_limits::total::wait(time_point now) const {
  return std::max(paid_at - now - (burst - 1) * interval, duration{0});
}

// Attempts that the total spares add no debt beyond the burst, or they could close it for long.
void login_limits::total::count(time_point now) {
  paid_at = std::min(std::max(paid_at, now) + interval, now + burst * interval);
}

duration login_limits::wait(const login_attempt& attempt, time_point now) const {
  if (attempt.can_succeed && attempt.is_familiar)
    return users_.wait_of_user(attempt.user, attempt.network, now);
  const auto own = users_.wait(attempt.user, attempt.network, now);
  if (!attempt.can_succeed)
    return std::max(
        {own, unknown_names_.wait(attempt.user, attempt.network, now), unknown_names_total_.wait(now)});
  const auto has_failed =
      users_.has_failed(attempt.network, now) || users_anywhere_.has_failed(attempt.user, now);
  return has_failed ? std::max(own, users_total_.wait(now)) : own;
}

void login_limits::failed(const login_attempt& attempt, std::string_view fingerprint, time_point now) {
  if (!attempt.can_succeed) {
    unknown_names_.failed(attempt.user, attempt.network, fingerprint, now);
    unknown_names_total_.count(now);
    return;
  }
  users_.failed(attempt.user, attempt.network, fingerprint, now);
  users_anywhere_.failed({}, attempt.user, {}, now);
  users_total_.count(now);
}

}  // namespace quorate
