// SPDX-License-Identifier: BSD-3-Clause
// The role that changes the shard map.
#pragma once

#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/placement/admin_decision.hpp"
#include "runtime/placement/cluster_state.hpp"
#include "runtime/placement/split_planner.hpp"
#include "runtime/shards/keyspace_messages.hpp"

#include <list>

namespace quorate {

/// Submits all commands for the shard map through group 0's edge. At any node it serves operators' requests,
/// creates the keyspaces of the configuration and passes on the reconciler's reports. At a member of group 0
/// it also plans moves and splits, records which nodes are unheard or full, and removes nodes that have been drained.
///
/// Every member computes the same plan. The first reachable member proposes it at once, and each other one
/// only if the map has not changed after a delay that grows with its rank.
/// Invariant: each request gets one response. An error other than unknown_outcome means that it changed
/// nothing, except that a split may have made some of its doublings.
/// Durability: none. A plan depends only on the map and on the nodes, so any member can continue the work.
class planner {
public:
  using out = outbox<client_requests, client_replies, change_requests>;
  using handles = messages<planner_view, planner_replies, keyspace_admin, shard_reports>;
  static constexpr role_kind kind = role_kind::planner;

  explicit planner(planner_setup setup);

  void on(node_id from, const planner_view& msg, out& o);
  void on(node_id from, const planner_replies& msg, out& o);
  void on(node_id from, const keyspace_admin& msg, out& o);
  void on(node_id from, const shard_reports& msg, out& o);
  void on(timer_tag tag, out& o);

private:
  /// An operator's request, or the creation of a configured keyspace.
  struct job {
    enum class stage : std::uint8_t {
      reading,    ///< waits for a barrier, so that it sees every acknowledged change
      surveying,  ///< at a non-voting node: waits for a member to record the nodes' health
      deciding,
      writing,  ///< its command is submitted or executed
    };
    keyspace_admin request;
    bool configured = false;  ///< nobody waits for its response
    time_point began{};
    time_point deadline{};
    stage at = stage::reading;
    std::optional<token> awaited = {};  ///< its request to the edge
    std::uint64_t version = 0;          ///< it continues when the view has reached this
    time_point not_before{};
    bool surveyed = false;         ///< the map's health is current once it is no longer surveying
    shards::Command command = {};  ///< the last one submitted
    bool in_doubt = false;         ///< an earlier one may have been executed
    bool done = false;
  };

  struct configured_keyspace {
    shards::Keyspace settings;
    time_point not_before{};  ///< max while a job creates it
    std::string logged = {};  ///< the last reason why it was not created
  };

  [[nodiscard]] token submit(const shards::Command* command, duration timeout, principal who, out& o);
  void note_drained_nodes(time_point now);
  void submit_reports(out& o);
  /// Continues everything that can continue, and sets the timer for the rest.
  void advance(out& o);

  void begin(keyspace_admin request, bool configured, out& o);
  void advance(job& one, out& o);
  void await_removal(job& one, out& o);
  void await_split(job& one, out& o);
  void decide(job& one, out& o);
  void write(job& one, out& o);
  void on_reply(job& one, const client_reply& reply, out& o);
  void expire(job& one, out& o);
  void finish(job& one, errc code, std::string body, out& o);
  void respond(token id, errc code, std::string body, out& o) const;

  void create_configured(out& o);
  static void log_obstacle(configured_keyspace& keyspace, const std::string& why, out& o);

  [[nodiscard]] bool should_plan() const;
  void plan(out& o);
  void plan_later(duration delay, out& o);
  /// Returns when to try again.
  [[nodiscard]] time_point remove_drained(std::span<const node_state> nodes, duration delay, out& o);

  planner_setup setup_;
  shared_view view_;
  std::uint64_t requests_ = 0;
  std::list<job> jobs_;
  std::vector<configured_keyspace> configured_;

  std::map<group_id, shards::Report> reports_;  ///< not submitted yet
  std::optional<token> reporting_;

  std::map<node_id, time_point> unheard_since_;
  move_history history_;
  split_planner splits_;
  std::optional<time_point> plan_at_;  ///< when the timer for planning fires
  std::optional<token> planning_;
  /// Since when a plan has been due, and shards::Head::placed at that time.
  std::optional<std::pair<time_point, std::uint64_t>> due_;
  std::map<node_id, time_point> remove_at_;  ///< of drained nodes
  /// Until when a drained node stays, so that load balancers notice its failing probe.
  std::map<node_id, time_point> serves_until_;
};

}  // namespace quorate
