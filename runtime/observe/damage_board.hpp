// SPDX-License-Identifier: BSD-3-Clause
// The damage that a node has found in its journal and on its connections.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>

namespace quorate {

/// Thread-safe, and never waits for a disk.
class damage_board {
public:
  struct contents {
    std::string journal_damage;    ///< empty if the journal is intact
    std::string journal_obstacle;  ///< why that damage cannot be repaired; empty while it can
    std::uint64_t journal_repairs = 0;
    std::uint64_t checksum_failures = 0;  ///< on the peer port's connections
  };

  void set_journal(const std::string& damage, const std::string& obstacle, std::uint64_t repairs) {
    const std::lock_guard lock{mutex_};
    contents_ = {damage, obstacle, repairs, contents_.checksum_failures};
  }
  void count_checksum_failure() {
    const std::lock_guard lock{mutex_};
    ++contents_.checksum_failures;
  }
  [[nodiscard]] contents get() const {
    const std::lock_guard lock{mutex_};
    return contents_;
  }

private:
  mutable std::mutex mutex_;
  contents contents_;
};

}  // namespace quorate
