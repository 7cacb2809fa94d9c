// SPDX-License-Identifier: BSD-3-Clause
// Identifies clients by certificate, token or password.
#pragma once

#include "runtime/access/rules.hpp"
#include "runtime/base/secrets/passwords.hpp"
#include "runtime/ports/auth/access_requests.hpp"
#include "runtime/ports/auth/denial.hpp"
#include "runtime/ports/auth/guesses.hpp"
#include "runtime/ports/auth/login_limits.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate {

/// The system's clock, in milliseconds since 1970.
[[nodiscard]] std::uint64_t wall_clock_ms();

/// What a client has presented. A token or password takes precedence, and must be for the certificate's user
/// if there is one.
struct client_credentials {
  std::string_view certificate = {};  ///< the identity that the connection has proven, such as "user/alice"
  std::uint64_t connection_token =
      0;  ///< the number of the token that proved it instead of a certificate, or 0
  std::optional<std::string_view> token = {};
  std::string user = {};  ///< of `password`
  std::optional<secret_text> password = {};
  std::string_view malformed = {};                   ///< if not empty, why the port could not parse them
  bool has_certificate = false;                      ///< the connection has one, even if a token overrides it
  std::uint64_t certificate_issued_ms = UINT64_MAX;  ///< see certificate_facts
};

/// A password that has to be hashed, which is too slow for an event loop.
struct password_check {
  std::string user;  ///< "alice"
  secret_text password;
  std::string hash;              ///< as stored; empty if the user is unknown, disabled or has no password
  std::uint64_t generation = 0;  ///< of the user
  std::string key;               ///< a keyed hash of network, user and password
  std::string network;
};

/// The result of authentication. If nothing is set, the client is anonymous.
struct authentication {
  principal who = {};
  std::string_view via = {};  ///< "certificate", "token" or "password"
  std::string claimed = {};   ///< the identity that was not proven, for the audit log
  std::optional<denial> denied = {};
  std::shared_ptr<password_check> check = {};  ///< pass it to authenticator::verify, then authenticate again
  bool needs_current_rules = false;            ///< another node may have just acknowledged these credentials
};

/// Checks credentials and throttles password guessing. Thread-safe.
/// Invariants: one password is hashed at a time, and the throttle is consulted just before. So parallel
/// requests allow no extra guesses, and only failures count. A verified password is cached until its user's
/// generation changes, at most for `cached_for`. Invalid tokens are not throttled: a token has 256 random
/// bits. An attempt that cannot succeed counts as soon as it arrives, so only a few of them reach a queue.
class authenticator {
public:
  static constexpr std::chrono::minutes cached_for{10};
  static constexpr std::size_t cached_max = 1'024;
  /// The cache answers even a throttled client, so it drops a password after this many different guesses at
  /// it.
  static constexpr std::uint32_t cache_misses_max = 20;

  authenticator() = default;
  explicit authenticator(token_clock clock) : clock_(std::move(clock)) {}

  /// `current`: `rules` include every change that was acknowledged before the request arrived.
  [[nodiscard]] authentication authenticate(const access_rules& rules, const client_credentials& given,
                                            std::string_view address, bool current, time_point now);

  /// Returns the denial of a login that is over the limits even by `rules` that may be outdated. It needs no catch-up.
  [[nodiscard]] std::optional<denial> throttle(const access_rules& rules, std::string_view user,
                                               const secret_text& password, std::string_view address,
                                               time_point now);

  /// Returns nothing if the password is correct; `authenticate` then accepts it. Blocks for about 50 ms.
  [[nodiscard]] std::optional<denial> verify(const password_check& check, time_point now);

  /// For callers that compare a password themselves: counts a failure in advance, unless the client has to
  /// wait.
  [[nodiscard]] std::optional<denial> begin_attempt(std::string_view user, std::string_view network,
                                                    time_point now);
  /// Withdraws the failure that `begin_attempt` counted.
  void attempt_succeeded(std::string_view user, std::string_view network);
  /// Caches a password that the caller has found correct.
  void remember(const password_check& check, time_point now);

  /// Returns the user of a valid token.
  [[nodiscard]] static std::optional<principal> owner_of(const access_rules& rules, std::string_view token,
                                                         std::uint64_t now_ms = wall_clock_ms());
  [[nodiscard]] static denial wrong_password();

private:
  /// An entry outlives its validity, to show that the user has logged in from this network.
  struct cached_password {
    std::string key;  ///< see password_check
    std::uint64_t generation = 0;
    time_point until{};
    std::string last_miss = {};
    std::uint32_t misses = 0;
  };

  [[nodiscard]] authentication by_password(const access_rules& rules, const client_credentials& given,
                                           std::string_view address, bool current, time_point now);
  /// \pre `mutex_` is held
  [[nodiscard]] bool matches_cache(const password_check& check, time_point now);
  /// \pre `mutex_` is held
  [[nodiscard]] login_attempt attempt_of(const password_check& check) const;

  const token_clock clock_;
  const secret_hasher hasher_;
  std::mutex hashing_;  ///< held for a whole `verify`
  std::mutex mutex_;    ///< guards what follows; never held while hashing
  std::map<std::pair<std::string, std::string>, cached_password> cache_;  ///< by network and user
  login_limits limits_;
};

}  // namespace quorate
