// SPDX-License-Identifier: BSD-3-Clause
// The round trips from a client to its nodes.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

/// Holds the round trip of each connection's handshake. A client uses it to prefer a near node, and to wait
/// long enough for a distant one. Nodes are numbered from 0.
class node_distances {
public:
  void set(std::size_t node, duration round_trip) {
    round_trips_.resize(std::max(round_trips_.size(), node + 1));
    round_trips_[node] = round_trip;
    longest_ = std::ranges::max(round_trips_);
  }
  /// The node has responded to a request within this time. That corrects a handshake that was held up.
  void responded(std::size_t node, duration took) {
    if (took < to(node))
      set(node, took);
    fastest_ = std::min(fastest_, took);
  }

  /// 0 if it is not known.
  [[nodiscard]] duration to(std::size_t node) const {
    return node < round_trips_.size() ? round_trips_[node] : duration{};
  }
  [[nodiscard]] duration longest() const { return longest_; }
  /// Whether `node` is nearer than `other` by more than the noise of a local network.
  [[nodiscard]] bool is_nearer(std::size_t node, std::size_t other) const {
    return to(node) > duration{} && to(other) > 2 * to(node) + std::chrono::milliseconds{10};
  }
  /// How long to wait for this node, which has to reach a majority: at least `local`.
  [[nodiscard]] duration timeout(std::size_t node, duration local) const {
    return std::max({local, 2 * to(node), std::min(2 * (to(node) + longest_), 4 * fastest_)});
  }

private:
  std::vector<duration> round_trips_;
  duration longest_{};
  duration fastest_ = std::chrono::hours{1};  ///< response that needed a majority
};

}  // namespace quorate
