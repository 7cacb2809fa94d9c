// SPDX-License-Identifier: BSD-3-Clause
// Decides when a worker takes, renews and hands over the leases of shards.
#pragma once

#include "runtime/framework/effects/effects.pb.h"
#include "runtime/framework/handles/event_lane.hpp"

#include <map>

namespace quorate {

/// A worker renews a lease only while the shard has events, and asks a worker with at least two more active shards to hand
/// one over. This class only decides; the event reader sends the requests.
class worker_leases {
public:
  using instant = event_lane::instant;
  enum class intent : std::uint8_t { hold, take_over, release };

  worker_leases(const std::deque<event_lane>& lanes, std::uint64_t holder) : lanes_(lanes), holder_(holder) {}

  /// From now on, all leases are to be released.
  void drain() { is_draining_ = true; }
  [[nodiscard]] bool must_release(const event_lane& one) const;
  /// Returns the time of the next claim, or at which to ask again.
  [[nodiscard]] instant claim_due(const event_lane& one, bool is_stuck, instant now) const;
  /// Call it for each claim that is sent.
  [[nodiscard]] intent choose_intent(event_lane& one, instant now);
  /// Notes the response to the claim that was sent at `sent_at`.
  void record(event_lane& one, const effect_wire::Grant& grant, instant sent_at, instant now);

private:
  /// Returns the number of active lanes of each known owner, and of this worker.
  [[nodiscard]] std::map<std::uint64_t, std::size_t> shares(instant now) const;
  /// Returns for how many leases this worker leaves it to others to notice that the lane's holder has gone.
  [[nodiscard]] std::int64_t leases_unwatched(const event_lane& one, instant now) const;

  const std::deque<event_lane>& lanes_;
  std::uint64_t holder_;
  instant settled_at_{};
  bool is_draining_ = false;
};

}  // namespace quorate
