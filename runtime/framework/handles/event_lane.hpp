// SPDX-License-Identifier: BSD-3-Clause
// An event reader's state in one group.
#pragma once

#include "runtime/framework/handles/job_window.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <caf/actor_clock.hpp>
#include <caf/disposable.hpp>

#include <deque>

namespace quorate {

/// The events of one group.
struct event_lane {
  using instant = caf::actor_clock::time_point;

  event_lane(std::size_t concurrency, std::uint32_t attempts_max) : window(concurrency, attempts_max) {}

  shard_selector shard;
  std::uint64_t stream = 0;
  std::uint64_t round = 0;    ///< counts the streams, so that what belongs to an earlier one is ignored
  std::deque<feed_row> rows;  ///< not yet in the window, and not acknowledged
  job_window window;
  std::size_t calls = 0;
  std::size_t stale_calls = 0;  ///< those of earlier rounds
  // Of a consumer:
  bool needs_stream = true;
  std::uint64_t owner = 0;              ///< see Grant::owner
  instant active_until{};               ///< after its last event
  std::optional<std::uint64_t> cursor;  ///< as the cluster last reported it
  std::uint64_t epoch = 0;              ///< 0: another process may hold the lease
  instant holds_until{};
  bool gives_way = false;      ///< it releases the lease, so that another worker can try
  bool has_long_call = false;  ///< a hand-over then waits, so that the other events need not
  bool claiming = false;
  std::uint64_t claimed_done = 0;  ///< `done` in the last claim
  instant granted_at{};            ///< the last response to a claim
  instant claim_at{};              ///< the earliest time for the next
  instant retry_claim_at{};        ///< the same for one that a job waits for
  instant standby_until{};         ///< another worker has the lease
  instant alarm_at = instant::max();
  caf::disposable alarm;
  bool is_divided = false;  ///< the keyspace has more shards now; the lane only waits for its open calls
  /// A divided lane that had this one's keys. Until its calls have ended, they count as one stale call of this lane.
  event_lane* predecessor = nullptr;
};

}  // namespace quorate
