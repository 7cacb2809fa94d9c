// SPDX-License-Identifier: BSD-3-Clause
// This node's client edge: sessions, sequences, deadlines, limits.
#pragma once

#include "actors/limits.hpp"
#include "actors/link_account.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/traffic.hpp"
#include "balancers/messages.hpp"
#include "runtime/edges/pending_queries.hpp"
#include "runtime/edges/pending_writes.hpp"
#include "runtime/messages/command_classifier.hpp"
#include "runtime/messages/edge_limits.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/shards/keyspace_messages.hpp"

#include <map>
#include <optional>

namespace quorate {

/// Turns clients' requests into commands of one session, has them handed to a node, this one or another, and
/// answers every request exactly once, by its deadline.
/// Invariants: an answer never lies. ok: executed. no_quorum, overloaded, disk_full: never executed, and
/// never will be. unknown_outcome: may or may not have been, and may still be. Only what no other node was
/// ever handed, and this node's replica at most once, is ever taken back, or sent again under another id: of
/// everything else a copy may lie anywhere.
/// Source: docs/internals/architecture.md; docs/operations/balancing.md.
class edge {
public:
  using out = outbox<submission, withdraw, queries, drop_queries, client_replies, router_replies,
                     planner_replies, courier_replies, route, feedback>;
  using handles = messages<client_requests, ready, outcomes, withdrawn, query_results, routed, route_mode,
                           route_again, nodes_lost, admission, quarantined, not_a_member>;
  static constexpr role_kind kind = role_kind::edge;

  /// `session_window`: sequences that the replicas remember of a session. `make_machine`: see command_classifier.
  /// `has_shard_roles`: replies for `router_edge` and `planner_edge` go to those roles; otherwise gateways may use the IDs.
  edge(node_id self, boot_id boot, edge_limits limits = {},
       std::uint64_t session_window = limits::session_window,
       std::shared_ptr<const link_account> account = std::make_shared<instant_links>(),
       machine_factory make_machine = {}, bool has_shard_roles = false)
      : self_(self), boot_(boot), limits_(limits),
        writes_(self, limits.patience, session_window, std::move(account)),
        classifier_(std::move(make_machine)), has_shard_roles_(has_shard_roles) {}

  void start(out& o);
  void on(node_id from, const client_requests& msg, out& o);
  void on(node_id from, const ready& msg, out& o);
  void on(node_id from, const outcomes& msg, out& o);
  void on(node_id from, const withdrawn& msg, out& o);
  void on(node_id from, const query_results& msg, out& o);
  void on(node_id from, const routed& msg, out& o);
  void on(node_id from, const route_mode& msg, out& o);
  void on(node_id from, const route_again& msg, out& o);
  void on(node_id from, const nodes_lost& msg, out& o);
  void on(node_id from, const admission& msg, out& o);
  void on(node_id from, const quarantined& msg, out& o);
  void on(node_id from, const not_a_member& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  friend struct testing::spoil<edge>;

  /// ok, or why the request is not let in: then no copy of it is anywhere.
  [[nodiscard]] std::pair<errc, payload> judge(const client_request& r);
  void open_session(out& o);
  void submit(out& o);
  void send(std::vector<command>&& commands, const std::vector<node_id>& avoid, out& o);
  /// Everything that nobody has now.
  void send_waiting(out& o);
  void tell_balancer(bool late, out& o);
  void expire(out& o);
  /// Answers all that nobody else has.
  void give_up(errc code, const payload& why, bool reads_too, out& o);
  void expire_reads(out& o, client_replies& replies);
  void arm(out& o);
  /// What is said of a request whose deadline has passed before it got anywhere.
  [[nodiscard]] errc in_vain() const;
  /// The message for such a request: lag or overload if there is any, and otherwise `usual`.
  [[nodiscard]] payload why_late(const payload& usual) const;
  [[nodiscard]] bool avoids_own_replica() const {
    return may_.lag.pace != member_pace::current && !writes_.direct();
  }
  void reply(client_replies& replies, token id, errc code, payload body);
  void flush(client_replies& replies, node_id self, out& o) const;

  node_id self_;
  boot_id boot_;
  edge_limits limits_;

  std::uint64_t openings_ = 0;
  pending_writes writes_;
  pending_queries reads_;
  command_classifier classifier_;
  bool has_shard_roles_;
  std::optional<payload> quarantine_;  ///< why this node serves nobody
  std::optional<payload> moved_;       ///< why it orders nothing now: it is no member
  bool founded_ = false;               ///< its replica has been there
  bool follows_ = false;               ///< then: reads are answered, and members take the writes
  admission may_;                      ///< what membership last said
  std::map<token, std::vector<command_id>> withdrawing_;
  std::uint64_t questions_ = 0;
  std::size_t unanswered_ = 0;
  bool armed_ = false;
};

}  // namespace quorate
