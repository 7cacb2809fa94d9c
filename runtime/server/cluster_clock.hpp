// SPDX-License-Identifier: BSD-3-Clause
// The calendar time by which a node issues and expires tokens, and dates backups.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/base/log/node_logger.hpp"
#include "runtime/members/peer_clocks.hpp"

#include <atomic>
#include <mutex>

namespace quorate {

/// The system's clock, unless a majority of the voters agrees that it is wrong. Thread-safe.
class cluster_clock {
public:
  /// `log` must outlive the object.
  cluster_clock(disk_id self, node_logger& log) : peers_(self), log_(log) {}

  void set_voters(const wire::Epoch& record);
  /// Takes the time in a peer's hello, which is 0 if it has none.
  void heard(disk_id peer, std::uint64_t calendar_ms);
  /// Compares the clocks again, and logs a change of the result. Call it about once a second.
  void compare();

  /// Milliseconds since 1970. Takes no lock.
  [[nodiscard]] std::uint64_t now_ms() const;
  /// A time that has certainly come, so that what has expired by then may be erased for all nodes.
  [[nodiscard]] std::uint64_t passed_ms() const;
  [[nodiscard]] peer_clocks::verdict verdict() const;

private:
  enum class warning : std::uint8_t { none, corrected, disputed };

  static constexpr duration unknown = duration::min();

  mutable std::mutex mutex_;
  peer_clocks peers_;
  warning warned_ = warning::none;
  node_logger& log_;
  /// The majority's time minus the time since this machine's boot. So it holds even if the system's clock is set.
  std::atomic<duration> agreed_boot_time_ = unknown;
};

}  // namespace quorate
