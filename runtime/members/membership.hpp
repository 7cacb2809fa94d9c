// SPDX-License-Identifier: BSD-3-Clause
// Heartbeats, and who seems to be alive.
#pragma once

#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/traffic.hpp"
#include "balancers/messages.hpp"
#include "runtime/members/report_exchange.hpp"
#include "runtime/members/round_trip_meter.hpp"
#include "runtime/members/silence_meter.hpp"
#include "runtime/members/slow_heartbeats.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/shards/shard_view.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate {

template <>
inline constexpr role_kind destination_of<wire::Heartbeat> = role_kind::membership;

struct membership_setup {
  std::vector<member> members;
  node_id self;
  duration heartbeat_every{};
  duration suspect_after{};  ///< silence that is too long whatever the intervals were
  std::uint64_t waiting_max =
      4'096;  ///< commands that may wait here; from there on this node calls itself full
  boot_id boot = {};
  duration replace_after{0};  ///< absence after which a standby takes a member's place; 0: never
  epoch_view newest = {};
  bool reports_health = false;  ///< the node has a reconciler, which gets `health_changed`
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();  ///< gets the round trips
  disk_room room = {};                                                              ///< at the start
  duration replace_empty_after{0};                                                  ///< see node_timings
};

/// Sends heartbeats to the other members, tells node and balancer whom it hears, and the edge what need not be tried. A
/// belief, never a fact: nothing that has to be safe depends on it.
/// Heartbeats say whom the sender hears. So before a silent node is taken for dead the others have been asked, and a way that
/// is cut in one direction only is seen from both of its ends.
/// In a large cluster, only members exchange such heartbeats. All other pairs exchange *slow* ones: one a
/// second, which mentions no third node. A heartbeat states its interval, because nodes learn of the
/// cluster's size at different times.
/// Source: A. Das, I. Gupta, A. Motivala, "SWIM" (2002), section 4.1, with the answers of the indirect probes in the heartbeats
/// that at most nine members send one another anyway.
class membership {
public:
  using out = outbox<wire::Heartbeat, connectivity, nodes_seen, admission, client_admission, change_requests,
                     health_changed>;
  using handles = messages<wire::Heartbeat, replica_load, disk_room, own_figures, traced_batches, shard_peers,
                           own_replicas>;
  static constexpr role_kind kind = role_kind::membership;

  explicit membership(membership_setup setup);

  void start(out& o);
  void adopt(const epoch_view& newest, out& o);
  void on(node_id from, const wire::Heartbeat& msg, out& o);
  void on(node_id from, const replica_load& msg, out& o);
  void on(node_id from, const disk_room& msg, out& o);
  void on(node_id from, const own_figures& msg, out& o);
  void on(node_id from, const traced_batches& msg, out& o);
  void on(node_id from, const shard_peers& msg, out& o);
  void on(node_id from, const own_replicas& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<membership>;

  /// What a member has last said of itself.
  struct claims {
    std::uint32_t fill_percent = 0;
    bool hears_majority = false;
    disk_level disk = disk_level::roomy;
    std::uint64_t boot = 0;                  ///< 0: it has said nothing yet
    std::map<node_id, duration> hears;       ///< how long ago, when it said so
    std::optional<time_point> deaf_since{};  ///< it does not hear this node since
    std::shared_ptr<const wire::Figures> figures = {};
    time_point figures_at{};
    duration slow_interval{};  ///< 0: its heartbeats are not slow
    /// Set if `hears` is partial.
    std::optional<std::set<node_id>> unheard = std::nullopt;
    duration queue_delay{};

    [[nodiscard]] bool misses(node_id node) const {
      return unheard ? unheard->contains(node) : !hears.contains(node);
    }
  };

  /// Whether this node sends slow heartbeats to that one.
  [[nodiscard]] bool is_slow(node_id node) const;
  /// The silence after which the node is unreachable.
  [[nodiscard]] duration silence_max(node_id node) const;
  /// Whether the node has not been heard yet, and its first heartbeat is not overdue.
  [[nodiscard]] bool is_new(node_id node, time_point now) const;
  /// The fields that all heartbeats of this turn have.
  [[nodiscard]] wire::Heartbeat own_heartbeat(time_point now);
  void add_heard(node_id node, wire::Heartbeat& msg, time_point now);
  void send_heartbeats(out& o);
  void send_slow_heartbeats(out& o);

  /// Starts and stops the heartbeats to the nodes that the newest epoch and `shard_peers_` call for.
  void choose_peers(out& o);
  void report_health(out& o);
  void look(out& o);
  [[nodiscard]] bool is_heard(node_id node, time_point now) const;
  [[nodiscard]] bool hears_us(node_id node, time_point now) const;
  /// Nodes in sight that hear this one.
  [[nodiscard]] std::vector<node_id> heard_by(node_id node) const;
  [[nodiscard]] std::string why_unreachable(node_id node, time_point now) const;
  void mind_absent(out& o);
  void offer_replacements(out& o);
  /// Whether this is the member with the lowest ID in sight, which acts for all.
  [[nodiscard]] bool acts_for_all() const;
  [[nodiscard]] bool is_absent(node_id node, time_point now) const;
  [[nodiscard]] bool is_member(node_id node) const;
  /// Whether others speak to this node at all: not to one that has left.
  [[nodiscard]] bool belongs() const;
  void tell(out& o);
  void admit(out& o);
  [[nodiscard]] bool in_sight(node_id peer) const;
  [[nodiscard]] bool room_for(disk_level refused_from, time_point now) const;
  [[nodiscard]] bool majority_is_lost(time_point now);
  /// The own lag, with the queue delay of the member that would execute a write from this node.
  [[nodiscard]] lag_status lag_for_edge() const;
  [[nodiscard]] std::string names_of_full() const;

  membership_setup setup_;
  round_trip_meter round_trips_;
  slow_heartbeats slow_;
  report_exchange reports_;
  std::map<node_id, silence_meter> meters_;
  std::map<node_id, bool> reachable_;
  std::map<node_id, claims> claims_;      ///< this node's own too
  bool majority_ = false;                 ///< as of the last look
  std::optional<time_point> none_since_;  ///< nobody in sight has heard a majority since
  std::uint64_t none_ticks_ = 0;          ///< heartbeats of ours since then
  admission told_;                        ///< the edge
  lag_status lag_;                        ///< of this node's replica
  std::uint64_t number_ = 0;
  time_point figures_told_{};
  std::vector<traced_batch> to_tell_;             ///< with the next heartbeat
  std::vector<traced_batch> heard_;               ///< from others, for the node
  std::map<node_id, time_point> absent_since_;    ///< members that a majority does not hear
  std::map<node_id, time_point> replaceable_at_;  ///< for the same members: when a new disk may be accepted
  std::set<node_id> shard_peers_;
  health_changed reported_;
};

}  // namespace quorate
