// SPDX-License-Identifier: BSD-3-Clause
// Counts the bytes that connections buffer, so that their memory stays bounded.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace quorate {

/// The limits and the total of one direction, shared by all connections of a server.
struct buffer_pool {
  std::size_t connection_bytes_max = 0;
  std::size_t bytes_max = 0;
  std::size_t bytes = 0;

  /// `buffer_account::has_room` is only advice. Beyond this point, connections are closed.
  [[nodiscard]] bool overflows() const { return bytes > 2 * bytes_max; }
};

/// One connection's part of a pool. A connection that holds little always has room, so that clients which
/// fill the pool do not lock the others out.
class buffer_account {
public:
  using clock = std::chrono::steady_clock;

  /// The pool outlives the account.
  explicit buffer_account(buffer_pool& pool) : pool_(pool) {}

  [[nodiscard]] bool has_room(std::size_t more) const {
    return bytes_ <= pool_.connection_bytes_max / 16 ||
           (bytes_ + more <= pool_.connection_bytes_max && pool_.bytes + more <= pool_.bytes_max);
  }

  /// Changes one buffer's `share` of the account to `bytes`.
  void update(std::size_t& share, std::size_t bytes, clock::time_point now) {
    if (bytes_ <= negligible_bytes)
      held_since_ = now;
    bytes_ = bytes_ - share + bytes;
    pool_.bytes = pool_.bytes - share + bytes;
    share = bytes;
  }

  /// The bytes, weighted by their age: a stalled connection ranks above one with a new response of similar size.
  [[nodiscard]] double burden(clock::time_point now) const {
    const std::chrono::duration<double> held = now - held_since_;
    return static_cast<double>(bytes_) * std::clamp(held.count(), 1.0, 10.0);
  }

private:
  static constexpr std::size_t negligible_bytes = 16 * 1024;

  buffer_pool& pool_;
  std::size_t bytes_ = 0;
  clock::time_point held_since_{};
};

}  // namespace quorate
