// SPDX-License-Identifier: BSD-3-Clause
// Decides which passwords are worth hashing while clients send wrong ones.
#pragma once

#include "runtime/ports/auth/guesses.hpp"

namespace quorate {

/// An attempt to log in, before its password is hashed.
struct login_attempt {
  std::string_view user;
  std::string_view network;
  bool can_succeed = true;   ///< the user exists, is enabled and has a password
  bool is_familiar = false;  ///< the user has logged in from this network before
};

/// Limits failed logins per user and network, per network, and in total. Only failures count. Not thread-safe.
/// Invariants: attempts with unknown names never delay an existing user. Failures for other users never delay a
/// familiar one. The total limit spares an attempt whose user and network have both not failed lately.
/// Memory is bounded by `guesses::remembered_max`.
class login_limits {
public:
  /// Each of the two totals, for existing and for unknown names, allows a burst and then one failure per interval.
  /// A hash takes about 50 ms, so together they take a fifth of a core.
  static constexpr int burst = 20;
  static constexpr duration interval = std::chrono::milliseconds{500};

  /// The time until the attempt is allowed; 0 if it is allowed now.
  [[nodiscard]] duration wait(const login_attempt& attempt, time_point now) const;
  /// See guesses::failed.
  void failed(const login_attempt& attempt, std::string_view fingerprint, time_point now);
  /// The failures of existing users, per user and network and per network.
  [[nodiscard]] guesses& of_users() { return users_; }

private:
  /// Source: the generic cell rate algorithm, ITU-T I.371.
  struct total {
    time_point paid_at{};
    [[nodiscard]] duration wait(time_point now) const;
    void count(time_point now);
  };

  guesses users_;
  guesses users_anywhere_;  ///< with the user in the place of the network
  guesses unknown_names_;
  total users_total_;
  total unknown_names_total_;
};

}  // namespace quorate
