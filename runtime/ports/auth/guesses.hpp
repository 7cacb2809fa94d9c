// SPDX-License-Identifier: BSD-3-Clause
// Slows down those who guess passwords and tokens.
#pragma once

#include "actors/ids.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace quorate {

/// Counts failed attempts per user and network, and per network over all names: so many are free, then each costs a wait that
/// doubles. Whoever has the right password from somewhere else is never kept out by them.
/// Invariant: an attempt counts as failed from its beginning on, until it has succeeded: many at once are no way around.
class guesses {
public:
  static constexpr std::uint32_t free_per_user = 5;
  static constexpr std::uint32_t free_per_network = 15;
  static constexpr duration wait_min = std::chrono::seconds{1};
  static constexpr duration wait_max = std::chrono::seconds{60};
  static constexpr std::size_t remembered_max = 10'000;

  /// How long somebody still has to wait before he may try; 0: it counts from now on.
  [[nodiscard]] duration begin(std::string_view user, std::string_view network, time_point now);
  /// That attempt was right.
  void succeeded(std::string_view user, std::string_view network);

  // A caller that checks one password at a time uses these three instead, so that only real failures count.

  /// The time until the next attempt is allowed; 0 if it is allowed now.
  [[nodiscard]] duration wait(std::string_view user, std::string_view network, time_point now) const;
  /// The same, without the failures of the network's other users.
  [[nodiscard]] duration wait_of_user(std::string_view user, std::string_view network, time_point now) const;
  /// Whether an attempt from this network has failed in the last ten minutes.
  [[nodiscard]] bool has_failed(std::string_view network, time_point now) const;
  /// Counts a wrong password. If `fingerprint` repeats the user's previous one, the attempt counts against
  /// that user only: a program with an outdated password must not lock out the other users of its network.
  void failed(std::string_view user, std::string_view network, std::string_view fingerprint, time_point now);
  /// Forgets the user's failures after a correct password.
  void reset(std::string_view user, std::string_view network);

private:
  struct attempts {
    std::uint32_t failed = 0;
    time_point until{};  ///< afterwards the next one may come
    time_point last{};
    std::string fingerprint = {};  ///< of the last wrong password
  };
  [[nodiscard]] duration left(const std::string& key, time_point now) const;
  void count(const std::string& key, std::uint32_t free, time_point now);
  void make_room(time_point now);

  std::map<std::string, attempts> known_;
};

/// Of an IP address, what one customer of a provider has: all of a version 4 address, half of a version 6 one.
[[nodiscard]] std::string network_of(std::string_view address);

/// Requests and bytes a second that a user may have at this node.
class user_rates {
public:
  struct limits {
    std::uint64_t requests = 0;  ///< a second; 0: as many as he can
    std::uint64_t bytes = 0;
  };
  /// False where it is too much now. What was not used can be had later, up to a second's worth.
  [[nodiscard]] bool take(std::string_view user, const limits& most, std::size_t bytes, time_point now);
  /// Like `take`, but returns the time until the user may send again, or 0 if the request was admitted.
  [[nodiscard]] duration charge(std::string_view user, const limits& most, std::size_t bytes, time_point now);
  /// What `charge` would return, without counting a request.
  [[nodiscard]] duration wait(std::string_view user, const limits& most, time_point now);

private:
  struct bucket {
    double requests = 0;
    double bytes = 0;
    time_point filled{};
  };
  std::map<std::string, bucket, std::less<>> buckets_;
};

}  // namespace quorate
