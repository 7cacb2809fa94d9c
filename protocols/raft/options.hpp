// SPDX-License-Identifier: BSD-3-Clause
// What a cluster spec may set for `raft`.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"

#include <map>
#include <string>

namespace quorate::raft {

struct options {
  /// `election_timeout_ms`, milliseconds, 10 to 50000, default 150: how long a member hears no leader, at least, before it
  /// wants to lead itself. Lower: shorter pauses after a leader's death. Higher: fewer elections where nodes stand still
  /// for moments. It is at least 4 of the longest round trips.
  duration election_timeout = std::chrono::milliseconds{150};

  /// `election_timeout_max_ms`, milliseconds, up to 60000, default 300: each wait is drawn between the two, so that members
  /// seldom campaign at once. A fifth above `election_timeout_ms` at least: members that wait equally long may never elect one.
  duration election_timeout_max = std::chrono::milliseconds{300};

  /// `heartbeat_ms`, milliseconds, 1 to 10000, default 30: how often a leader is heard of, at least. Below half of
  /// `election_timeout_ms`, or one lost message makes an election.
  duration heartbeat = std::chrono::milliseconds{30};

  /// `window`, batches, 1 to 64, default 8: how many batches of its own a member has on their way. More: higher
  /// throughput where round trips are long. Fewer: fuller batches.
  std::size_t window = 8;

  /// `resend_after_ms`, milliseconds, 5 to 10000, default 30: after how long of silence a member repeats itself for the
  /// first time; doubled each time, up to 320 ms.
  duration resend_after = std::chrono::milliseconds{30};
};

/// Sets `out` from what the spec says; names the option that is unknown, out of range, or does not fit another one.
[[nodiscard]] status read_options(const std::map<std::string, std::string>& from, options& out);

}  // namespace quorate::raft
