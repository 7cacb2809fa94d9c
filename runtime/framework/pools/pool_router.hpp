// SPDX-License-Identifier: BSD-3-Clause
// The role that takes a node's calls of pools to their instances.
#pragma once

#include "actors/role.hpp"
#include "runtime/framework/pools/broadcast_table.hpp"
#include "runtime/framework/pools/pool_survey.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/shards/pool_views.hpp"

namespace quorate {

/// Queues admitted calls by pool, sends them over a channel to each node, and polls the nodes of the pools that are in use.
/// Invariants: every call gets one result by its deadline. A call goes to another node only after a refusal, or once if it
/// is idempotent. Only a call that never runs gets a code that says so.
/// Durability: it saves nothing. Its boot makes its numbers new.
class pool_router {
public:
  using out = outbox<channel_calls, pool_results, client_replies>;
  using handles = messages<admitted_calls, channel_results, survey_pools, service_drains, pool_router_view,
                           pool_start_failed, client_backlog>;
  static constexpr role_kind kind = role_kind::pool_router;

  explicit pool_router(pool_role_setup setup);
  pool_router(const pool_router&) = delete;  // its parts refer to one another
  pool_router& operator=(const pool_router&) = delete;

  void start(out& o) { show_figures(o.now()); }
  void on(node_id from, const admitted_calls& msg, out& o);
  void on(node_id from, const channel_results& msg, out& o);
  void on(node_id from, const survey_pools& msg, out& o);
  void on(node_id from, const service_drains& msg, out& o);
  void on(node_id from, const pool_router_view& msg, out& o);
  void on(node_id from, const pool_start_failed& msg, out& o);
  void on(node_id from, const client_backlog& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  enum class stage : std::uint8_t {
    serving,
    draining,  ///< it routes only for clients that have no other node, such as its instances
    closing,   ///< its instances have ended, and it takes no further calls
    closed,
  };
  struct client {
    std::uint64_t returned_round = 0;
    time_point heard_at{};
    bool stays = false;       ///< see pool_requests
    bool is_awaited = false;  ///< a drain waits until it has left
  };

  void admit(const admitted_calls& msg, const pool_request& request, time_point now);
  void enqueue(routed_call call, time_point now);
  void broadcast(routed_call call, time_point now);
  void cancel(const admitted_calls& msg, const pool_cancellation& cancelled, time_point now);
  [[nodiscard]] status check_room(const routed_call& call) const;
  void use(pool_queue& pool, time_point now);
  void settle(node_id node, sent_call sent, const channel_result& result, time_point now);
  /// Repeats or fails a call that may have run.
  void lose(node_id node, sent_call sent, std::string_view why, time_point now);
  void requeue(routed_call call, time_point now);
  /// Ends a call that `admit` has counted.
  void finish(const routed_call& call, pool_result result, time_point now);
  /// The same for one that has not run at the node that had it last. The client may try another node after some codes.
  void fail(const routed_call& call, const failure& why, time_point now);
  /// Responds to a call that has not run.
  void refuse(const routed_call& call, const failure& why);
  void respond(const routed_call& call, pool_result result);
  [[nodiscard]] bool is_round_returned(const routed_call& call) const;

  void poll(time_point now);
  void abandon_silent(time_point now);
  void return_unserved(pool_queue& pool, time_point now);
  /// Returns the calls of clients that have another node, which may reach the instances.
  void return_unreachable(pool_queue& pool, time_point now);
  /// No waiting call, of any pool, may overtake one of its round that is returned later.
  void return_rest_of_rounds(time_point now);
  void expire(time_point now);
  void show_figures(time_point now);
  /// Ends every handler: sends what is ready, and sets the timer.
  void finish_turn(out& o);

  pool_role_setup setup_;
  shared_view view_;        ///< null until the first arrives
  pool_channels channels_;  ///< never erased, because their numbers must go on
  pool_directory directory_{*setup_.shared};
  broadcast_table broadcasts_;
  std::map<std::uint64_t, client> clients_;
  pool_surveys surveys_;
  stage stage_ = stage::serving;

  std::uint64_t arrivals_ = 0;
  std::size_t calls_ = 0;  ///< waiting or open
  std::size_t bytes_ = 0;
  time_point expire_at_ = time_point::max();  ///< no later than any call's deadline
  time_point poll_at_ = time_point::max();
  time_point alarm_ = time_point::max();

  std::map<std::uint64_t, pool_results> results_;  ///< of this turn, by client
  bool has_returned_call_ = false;                 ///< of a new round
  client_replies replies_;                         ///< of this turn, for gateways
};

}  // namespace quorate
