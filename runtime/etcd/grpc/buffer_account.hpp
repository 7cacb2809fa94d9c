// SPDX-License-Identifier: BSD-3-Clause
// Counts the bytes that connections buffer, so that their memory stays bounded.
#pragma once

#include "runtime/ports/gateway/fair_share.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace quorate {

/// The limits and the total of one direction, shared by all connections of a server.
struct buffer_pool {
  std::size_t connection_bytes_max = 0;
  std::size_t bytes_max = 0;
  std::size_t bytes = 0;
  fair_share users = fair_share{bytes_max};  ///< the bytes of the connections that belong to a user

  /// `buffer_account::has_room` is only advice. Beyond this point, connections are closed.
  [[nodiscard]] bool overflows() const { return bytes > 2 * bytes_max; }
};

/// One connection's part of a pool. A connection that holds little has room unless its user holds much, so that
/// clients which fill the pool do not lock the others out.
class buffer_account {
public:
  using clock = std::chrono::steady_clock;

  /// The pool outlives the account.
  explicit buffer_account(buffer_pool& pool) : pool_(pool) {}

  /// From now on the bytes count against this user's share.
  void set_user(std::string_view user) {
    user_ = user;
    charge_user();
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Of all connections of its user; 0 without one.
  [[nodiscard]] std::size_t user_bytes() const { return user_.empty() ? 0 : pool_.users.held_by(user_); }

  [[nodiscard]] bool has_room(std::size_t more) const {
    return holds_little() || (fits_connection(more) && fits_pool(more));
  }
  /// Like `has_room`, but many connections that hold little cannot make the pool overflow.
  [[nodiscard]] bool can_reserve(std::size_t more) const {
    return pool_.bytes == 0 || (fits_connection(more) && fits_pool(more)) ||
           (holds_little() && pool_.bytes + more <= pool_.bytes_max / 2 * 3);
  }
  [[nodiscard]] bool fits_connection(std::size_t more) const {
    return bytes_ <= little_bytes() || bytes_ + more <= pool_.connection_bytes_max;
  }
  /// Whether bytes that have already arrived can be kept. Flow control should prevent that they cannot.
  [[nodiscard]] bool can_keep(std::size_t more) const {
    return holds_little() || (fits_connection(more) && user_bytes() + more <= pool_.bytes_max &&
                              pool_.bytes + more <= pool_.bytes_max / 4 * 7);
  }
  /// Whether the client should send only what has been asked for, given whether that was so before.
  [[nodiscard]] bool is_tight(bool was_tight) const {
    if (was_tight)
      return bytes_ > little_bytes() / 8;
    return bytes_ > pool_.connection_bytes_max / 4 ||
           (bytes_ > little_bytes() / 4 && pool_.bytes > pool_.bytes_max / 2);
  }
  /// Whether it has held much since `time`, while the client has taken hardly anything.
  [[nodiscard]] bool is_stalled_since(clock::time_point time) const {
    return bytes_ > negligible_bytes && moved_at_ <= time;
  }

  /// The client has taken this many bytes.
  void note_progress(std::size_t bytes, clock::time_point now) {
    taken_bytes_ += bytes;
    if (taken_bytes_ <= little_bytes() / 4)
      return;
    taken_bytes_ = 0;
    moved_at_ = now;
  }

  /// Changes one buffer's `share` of the account to `bytes`.
  void update(std::size_t& share, std::size_t bytes, clock::time_point now) {
    if (bytes_ <= negligible_bytes)
      held_since_ = moved_at_ = now;
    bytes_ = bytes_ - share + bytes;
    pool_.bytes = pool_.bytes - share + bytes;
    share = bytes;
    charge_user();
  }

  /// The bytes, weighted by their age: a stalled connection ranks above one with a new response of similar size.
  [[nodiscard]] double burden(clock::time_point now) const {
    const std::chrono::duration<double> held = now - held_since_;
    return static_cast<double>(bytes_) * std::clamp(held.count(), 1.0, 10.0);
  }

private:
  static constexpr std::size_t negligible_bytes = 16 * 1024;

  [[nodiscard]] std::size_t little_bytes() const { return pool_.connection_bytes_max / 16; }
  [[nodiscard]] bool holds_little() const {
    return bytes_ <= little_bytes() && user_bytes() <= little_bytes();
  }
  [[nodiscard]] bool fits_pool(std::size_t more) const {
    return pool_.bytes + more <= pool_.bytes_max && (user_.empty() || pool_.users.has_room(user_, more));
  }
  /// Rounds down, so that small requests do not touch the shares.
  void charge_user() {
    if (const auto rounded = bytes_ - bytes_ % negligible_bytes;
        !user_.empty() && rounded != charged_.amount())
      charged_ = pool_.users.add(user_, rounded);
  }

  buffer_pool& pool_;
  std::string user_;
  fair_share::ticket charged_;
  std::size_t bytes_ = 0;
  clock::time_point held_since_{};
  std::size_t taken_bytes_ = 0;  ///< since `moved_at_`
  clock::time_point moved_at_{};
};

}  // namespace quorate
