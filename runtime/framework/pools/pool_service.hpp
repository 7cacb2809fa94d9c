// SPDX-License-Identifier: BSD-3-Clause
// The role that runs a node's instances for the routers of all nodes.
#pragma once

#include "actors/role.hpp"
#include "runtime/framework/pools/hosted_pool.hpp"
#include "runtime/framework/pools/lease_keeper.hpp"
#include "runtime/framework/pools/router_session.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/shards/pool_views.hpp"

#include <unordered_map>

namespace quorate {

/// Decides when a pool's instances run, and passes calls to the supervisor, which runs them in the program's actor system.
/// Invariants: a call is passed on at most once, and never after a refusal. A call of a singleton or of a key is passed on only
/// under the lease that it names, and that the key belongs to. A lease is released only after its instances have exited or failed, or after it has run out.
/// Durability: it saves nothing. It ignores calls for its earlier boots.
class pool_service {
public:
  using out = outbox<channel_results, client_requests, service_drains, pool_start_failed>;
  using handles = messages<channel_calls, instance_reports, lease_reply, pool_service_view, drain_pools>;
  static constexpr role_kind kind = role_kind::pool_service;

  explicit pool_service(pool_role_setup setup);
  pool_service(const pool_service&) = delete;  // its parts refer to its setup
  pool_service& operator=(const pool_service&) = delete;

  void start(out&) const { show_figures(); }
  void on(node_id from, const channel_calls& msg, out& o);
  void on(node_id from, const instance_reports& msg, out& o);
  void on(node_id from, const lease_reply& msg, out& o);
  void on(node_id from, const pool_service_view& msg, out& o);
  void on(node_id from, const drain_pools& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  /// A call that the supervisor has.
  struct passed_call {
    node_id router;
    boot_id router_boot;
    std::uint64_t number = 0;
    hosted_pool* pool = nullptr;
    std::size_t bytes = 0;
    bool is_cancelled = false;
  };

  /// Returns null if this node does not run the call's pool.
  [[nodiscard]] hosted_pool* find_unit(const channel_call& call);
  /// Returns the call's ID, or 0 if it is refused.
  [[nodiscard]] std::uint64_t accept(node_id router, router_session& session, const channel_call& call,
                                     time_point lease_now);
  void cancel(std::uint64_t id);
  /// The router has restarted or fallen silent.
  void cancel_abandoned(node_id router);
  [[nodiscard]] bool has_room(const hosted_pool& pool) const;
  void take_result(channel_result result);
  void take_change(const instance_reports::change& change, out& o);
  /// Returns null for an earlier term of a partition.
  [[nodiscard]] hosted_pool* find_unit(std::size_t index, std::uint64_t term);
  void begin_term(hosted_pool& pool, std::uint64_t term, time_point valid_until, time_point lease_now);
  void close_term(hosted_pool& pool, time_point lease_now);
  void end_term(hosted_pool& pool);
  /// Whether a pool that no other node has stays open during a stop, because another pool's calls may need it.
  [[nodiscard]] bool is_still_needed(const hosted_pool& pool, time_point lease_now) const;
  /// Starts or stops the pools, as the view and a drain require.
  void steer(time_point lease_now);
  void follow_leases(out& o);
  [[nodiscard]] std::string status_for(const router_session& session);
  [[nodiscard]] bool is_drained(time_point now) const;
  void show_figures() const;
  /// Ends every handler: sends what is ready, and sets the timer.
  void finish_turn(out& o);

  pool_role_setup setup_;
  shared_view view_;                ///< null until the first arrives
  std::vector<hosted_pool> units_;  ///< its size is constant
  std::map<std::string, std::span<hosted_pool>, std::less<>> pools_;
  lease_keeper leases_{setup_};
  std::map<node_id, router_session> sessions_;  ///< never erased, or a repeated call could run again
  std::unordered_map<std::uint64_t, passed_call> passed_;
  std::size_t bytes_ = 0;       ///< of those
  std::size_t held_bytes_ = 0;  ///< of the sessions' results, as of the last turn
  std::uint64_t calls_ = 0;
  std::uint64_t statuses_ = 0;
  bool is_stopping_ = false;  ///< the process
  time_point stopping_since_{};
  std::uint64_t calls_at_stop_ = 0;
  bool is_leaving_ = false;  ///< also while the node is being removed
  bool has_drained_ = false;
  bool has_timer_ = false;

  // Of this turn:
  instance_orders orders_;
  bool has_news_ = false;
};

}  // namespace quorate
