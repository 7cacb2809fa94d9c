// SPDX-License-Identifier: BSD-3-Clause
// The role that passes routers' calls to this node's shard replicas.
#pragma once

#include "actors/role.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/routing/router_messages.hpp"
#include "runtime/routing/served_streams.hpp"
#include "runtime/shards/shard_view.hpp"

#include <array>
#include <map>
#include <set>
#include <tuple>

namespace quorate {

struct shard_service_setup {
  node_id self;
  boot_id boot;
  std::size_t commands_max = limits::client_commands_max;  ///< waiting in all shards; beyond: overloaded
  std::size_t queries_max = 16'384;                        ///< likewise
  std::size_t bytes_max = limits::client_bytes_max;        ///< of those commands and queries
  /// Writes and linearizable reads are refused once a majority of a shard's members has been unreachable for
  /// this long.
  duration no_majority_after = std::chrono::seconds{1};
};

/// Stands in for the edge and the gateway of every shard on this node. It submits calls to a shard's replica
/// and feed, and returns the results to their callers in one message per caller and turn. Each reply carries
/// the replica's status.
/// Invariants: only a member that is neither quarantined nor paused gets calls. A refusal means that this copy of a command
/// is never ordered. An outcome goes only to the principal whose command it is. What a caller leaves behind
/// expires.
/// Durability: it saves nothing. Callers repeat what a crash loses.
class shard_service {
public:
  using out = outbox<submission, withdraw, queries, drop_queries, feed_subscribe, feed_credit, shard_replies,
                     flush_replies, client_replies, routing_stats>;
  using handles = messages<shard_calls, outcomes, query_results, feed_parts, withdrawn, client_replies, ready,
                           not_a_member, quarantined, service_view, flush_replies, lag_status>;
  static constexpr role_kind kind = role_kind::shard_service;
  static constexpr std::array stands_in_for = {role_kind::edge, role_kind::gateway};

  explicit shard_service(const shard_service_setup& setup) : setup_(setup), streams_(setup.boot, replies_) {}
  shard_service(const shard_service&) = delete;
  shard_service& operator=(const shard_service&) = delete;

  void on(node_id from, const shard_calls& msg, out& o);
  void on(node_id from, const outcomes& msg, out& o);
  void on(node_id from, const query_results& msg, out& o);
  void on(node_id from, const feed_parts& msg, out& o);
  /// Commands are withdrawn only after their callers have stopped waiting.
  void on(node_id, const withdrawn&, out&) {}
  /// Replies to what the gateway has sent to a shard's replica directly, such as `node_stops`.
  void on(node_id from, const client_replies& msg, out& o);
  void on(node_id from, const ready& msg, out& o);
  void on(node_id from, const not_a_member& msg, out& o);
  void on(node_id from, const quarantined& msg, out& o);
  void on(node_id from, const service_view& msg, out& o);
  void on(node_id from, const flush_replies& msg, out& o);
  void on(node_id from, const lag_status& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<shard_service>;

  struct waiting_command {
    shard_caller caller;
    std::string user;  ///< the principal's name
    time_point expires{};
    std::size_t bytes = 0;
  };
  struct waiting_query {
    shard_caller caller;
    token id;  ///< the caller's
    time_point expires{};
    std::size_t bytes = 0;
  };
  /// A replica that has announced itself.
  struct local_replica {
    bool member = false;
    bool quarantined = false;
    bool was_holder = false;  ///< a view has listed this node; a view older than the assignment does not
    bool erased = false;      ///< a later view does not
    bool paused = false;      ///< for lack of disk space
    admission room = {};
    std::optional<time_point> no_majority_since = std::nullopt;
    std::map<command_id, waiting_command> commands = {};
    std::map<token, waiting_query> queries = {};

    [[nodiscard]] bool serving() const { return member && !quarantined && !erased && !paused; }
  };

  [[nodiscard]] local_replica& replica_of(group_id group);
  /// Derives the replica's room and majority from the view.
  void assess(group_id group, local_replica& replica) const;
  [[nodiscard]] shard_status status_of(group_id group, time_point now) const;
  void submit(const shard_caller& from, const group_calls& calls, const shard_status& status, out& o);
  void ask(const shard_caller& from, const group_calls& calls, const shard_status& status, out& o);
  /// A replica that is behind refuses each call once, so that its caller tries the other members. A call that returns
  /// has found none better. `session` is 0 for a query, and `number` too for a stream.
  [[nodiscard]] bool redirects(const shard_caller& from, group_id group, std::uint64_t session,
                               std::uint64_t number);
  /// Sends the callers of a replica that serves no longer to other holders.
  void turn_away(group_id group, local_replica& replica);
  void release(const waiting_command& command);
  void release(const waiting_query& query);
  void expire(group_id group, local_replica& replica, out& o);
  void finish_turn(out& o);

  shard_service_setup setup_;
  shared_view view_;  ///< null until the first arrives
  std::map<node_id, time_point> unreachable_since_;
  std::map<group_id, local_replica> replicas_;
  std::set<std::tuple<shard_caller, group_id, std::uint64_t, std::uint64_t>> redirected_;
  reply_batches replies_;
  served_streams streams_;
  std::size_t commands_ = 0;  ///< waiting, in all replicas
  std::size_t queries_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t last_id_ = 0;  ///< of queries and withdrawals
  routing_stats stats_;
  bool stats_due_ = false;
  bool flush_due_ = false;
  bool expiry_due_ = false;
};

}  // namespace quorate
