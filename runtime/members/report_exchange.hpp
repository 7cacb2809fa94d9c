// SPDX-License-Identifier: BSD-3-Clause
// Carries the state of shard replicas between nodes, in heartbeats.
#pragma once

#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "runtime/shards/shard_view.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

namespace quorate {

/// Every heartbeat names the version of the sender's reports. The reports themselves go to a peer once per version, and
/// again if the peer asks, so an idle cluster sends none. Voting members hear all nodes, and pass the reports of
/// non-voting nodes on, because those hear only the nodes that share a shard with them.
/// Invariants: a report is never replaced by an older one of the same process, and does not outlive that process once
/// its successor is heard; only reports that were received directly are passed on.
/// Durability: none.
class report_exchange {
public:
  /// A replica whose store has not opened for this long is reported as stopped.
  static constexpr std::chrono::seconds opening_max{20};
  /// Changes of figures alone are passed on at most this often.
  static constexpr std::chrono::seconds figures_every{1};
  /// With more replicas on non-voting nodes, a member passes on only those that need attention, and at most this many.
  static constexpr std::size_t relayed_max = 1'024;

  explicit report_exchange(node_id self) : self_(self), own_(std::make_shared<const node_report>()) {}

  void set_own(const own_replicas& own, time_point now);
  void set_room(const node_room& room);
  void heard(node_id from, const wire::Heartbeat& msg);
  /// Drops what is known of the nodes that no longer get heartbeats.
  template <class Predicate>
  void forget_if(Predicate is_gone) {
    if (std::erase_if(peers_, [&](const auto& one) { return is_gone(one.first); }) > 0)
      changed(true);
  }

  /// Prepares the reports for the heartbeats of this turn. `relayed`: the nodes whose reports are passed on.
  void prepare(std::span<const member> relayed, bool large, time_point now);
  /// Completes a heartbeat for these receivers.
  void add_to(wire::Heartbeat& msg, std::span<const node_id> receivers);
  /// Returns all known reports if they have changed since the last result, or if `health_changed` is set.
  [[nodiscard]] std::optional<reports_by_node> take_news(const health_by_node& health, bool health_changed,
                                                         time_point now);

private:
  struct peer {
    std::uint64_t boot = 0;
    std::uint64_t announced = 0;  ///< the newest version that it has named
    std::uint64_t received = 0;   ///< the version of `reports`
    std::uint64_t sent = 0;       ///< this node's version that it should have
    reports_by_node reports;      ///< its own, and those that it has passed on
  };

  /// Tells one consumer when to read the reports again.
  struct pending_change {
    bool states = true;
    bool figures = false;
    time_point taken_at{};
    [[nodiscard]] bool take(time_point now);
  };

  void changed(bool states);
  void replace_own(node_report report);
  /// Null unless the node has sent its report to this one.
  [[nodiscard]] const node_report* direct_report(node_id node) const;

  node_id self_;
  shared_report own_;
  std::map<group_id, time_point> opening_since_;
  std::map<node_id, peer> peers_;
  std::uint64_t version_ = 0;
  std::string encoded_;  ///< the reports of `version_`
  pending_change for_peers_;
  pending_change for_views_;
};

}  // namespace quorate
