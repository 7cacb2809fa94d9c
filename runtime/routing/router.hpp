// SPDX-License-Identifier: BSD-3-Clause
// The role that takes a node's keyspace requests.
#pragma once

#include "actors/role.hpp"
#include "runtime/messages/edge_limits.hpp"
#include "runtime/routing/external_admission.hpp"
#include "runtime/routing/pool_admission.hpp"
#include "runtime/routing/shard_router.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/pool_views.hpp"

namespace quorate {

struct router_setup {
  node_id self;
  boot_id boot;
  shard_settings settings = {};
  edge_limits limits = {};
  std::uint64_t session_window = limits::session_window;  ///< sequences that replicas remember of a session
  std::shared_ptr<const link_account> account = nullptr;  ///< see shard_router_setup; may be null
  std::shared_ptr<answer_budget> answers = nullptr;       ///< likewise
  bool has_pool_roles = false;
};

/// Admits the gateway's keyspace requests and routes them with a `shard_router`, and admits the calls of C++
/// clients for this node's replicas. If the keyspace is unknown, or the access rules are too old or deny a
/// request, it decides again behind a barrier of group 0. One barrier is in progress at a time, and serves
/// all that arrived before it began. A node that is not in the cluster responds with `moved`.
/// It authorizes the calls of pools likewise, and passes them to the `pool_router`.
/// Invariants: those of `shard_router` and `keyspace_admission`.
/// Durability: it saves nothing. Each boot opens new sessions.
class router {
public:
  using out = outbox<shard_calls, client_replies, feed_parts, client_requests, external_replies, routes_reply,
                     routing_stats, courier_replies, admitted_calls, pool_router_view, pool_service_view,
                     lease_reply>;
  using handles = messages<keyspace_requests, keyspace_subscribe, keyspace_credit, shard_replies, router_view,
                           router_replies, external_calls, external_gone, routes_request, pool_submission>;
  static constexpr role_kind kind = role_kind::router;

  explicit router(const router_setup& setup);

  void on(node_id from, const keyspace_requests& msg, out& o);
  void on(node_id from, const keyspace_subscribe& msg, out& o);
  void on(node_id from, const keyspace_credit& msg, out& o);
  void on(node_id from, const shard_replies& msg, out& o);
  void on(node_id from, const router_view& msg, out& o);
  void on(node_id from, const router_replies& msg, out& o);
  void on(node_id from, const external_calls& msg, out& o);
  void on(node_id from, const external_gone& msg, out& o);
  void on(node_id from, const routes_request& msg, out& o);
  void on(node_id from, const pool_submission& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<router>;

  /// What waits for one barrier.
  struct barrier_waiters {
    std::vector<std::string> lookups;
    std::vector<external_calls> calls;
    std::vector<routes_request> routes;
    std::vector<pool_submission> pool_calls;
    std::size_t bytes = 0;  ///< of `calls`, `routes` and `pool_calls`
    bool renewal = false;

    [[nodiscard]] bool empty() const { return lookups.empty() && bytes == 0 && !renewal; }
  };
  struct barrier {
    token id;
    time_point began{};
    barrier_waiters waiters;
    /// The versions of the map and of the rules behind it, once the edge has replied.
    std::optional<std::pair<std::uint64_t, std::uint64_t>> versions = std::nullopt;
  };

  void update_routes(const shard_map* before);
  void update_hints(const health_by_node* before, time_point now);
  void renew_rules(time_point now);
  void begin_barrier(out& o);
  void end_barrier_if_visible(out& o);
  void end_barrier_if_overdue(out& o);
  void end_barrier(shard_router::lookup result, out& o);
  /// Admits what waits for the next barrier only because the rules were too old.
  void retry_waiters(out& o);
  void check_streams(out& o);
  void end_streams_if_stale(out& o);
  [[nodiscard]] bool has_streams() const { return core_.streams() > 0 || external_.has_streams(); }
  /// Returns false if the calls must wait for a barrier.
  bool admit(const external_calls& msg, bool final, out& o);
  bool admit(const pool_submission& msg, bool final, out& o);
  /// Decides on the waiting calls of pools, in their order.
  void release_pool_calls(out& o);
  void answer(const routes_request& request, bool current, out& o) const;
  void send(external_admission::verdicts result, out& o, node_id relay_to = {}) const;
  /// Ends every handler: sends what is ready, and sets the timers.
  void finish_turn(out& o);
  [[nodiscard]] time_point next_alarm(time_point now) const;

  node_id self_;
  duration barrier_timeout_;
  std::shared_ptr<keyspace_admission> admission_;
  shard_router core_;
  external_admission external_;
  shared_view view_;  ///< null until the first arrives

  std::optional<barrier> barrier_;
  barrier_waiters next_waiters_;
  std::uint64_t barriers_ = 0;
  time_point next_barrier_from_ = distant_past;  ///< there is a pause after a failure

  bool stats_due_ = false;
  bool has_pool_roles_;
  time_point alarm_ = distant_future;
};

}  // namespace quorate
