// SPDX-License-Identifier: BSD-3-Clause
// Bounds the memory that peers' messages take while the journal waits for the disk.
#pragma once

#include "actors/address.hpp"

namespace quorate {

/// Counts the messages that the journal has not worked off. Those that save nothing count too, because their responses wait
/// behind earlier saves. Protocols and sync tolerate the loss of any message.
/// Invariant: the count exceeds the limit by at most one message, and is 0 while the journal is idle.
class journal_backlog {
public:
  explicit journal_backlog(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  /// Other roles get all their messages, so that the node can still forward requests.
  [[nodiscard]] static bool covers(role_kind to) { return lives_in_epoch(to) || to == role_kind::sync; }
  void set_limit(std::uint64_t bytes_max) { bytes_max_ = bytes_max; }
  [[nodiscard]] std::uint64_t limit() const { return bytes_max_; }
  [[nodiscard]] bool is_full() const { return bytes_ >= bytes_max_; }

  /// Returns false if a message of this size must be dropped.
  [[nodiscard]] bool admit(std::size_t bytes) {
    constexpr std::size_t overhead = 512;  // the rows and responses that it causes
    if (is_full())
      return false;
    bytes_ += is_busy_ ? bytes + overhead : 0;
    return true;
  }
  /// `takes_all`: no save is left waiting.
  void commit_begins(bool takes_all) {
    is_busy_ = true;
    in_commit_ = takes_all ? bytes_ : 0;
  }
  void commit_ends(bool is_idle) {
    is_busy_ = !is_idle;
    bytes_ = is_idle ? 0 : bytes_ - in_commit_;
  }

private:
  std::uint64_t bytes_max_;
  std::uint64_t bytes_ = 0;
  std::uint64_t in_commit_ = 0;
  bool is_busy_ = false;
};

}  // namespace quorate
