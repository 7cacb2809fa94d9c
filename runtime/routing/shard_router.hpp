// SPDX-License-Identifier: BSD-3-Clause
// Routes keyspace requests to the members of their shards, without actors, threads or clocks.
#pragma once

#include "runtime/routing/shard_reads.hpp"
#include "runtime/routing/shard_streams.hpp"
#include "runtime/routing/shard_writes.hpp"

#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate {

/// The core of a node's router role and of the C++ client. Its owner passes in requests, routes and replies,
/// then calls `take` and carries out the effects. It calls `take` again at `due()`. A shard has state only
/// from its first use.
///
/// Invariants: each request gets exactly one reply, by its deadline. ok and the machine's codes mean that a
/// write was executed once, in the shard of its key. unknown_outcome means that it may have been, or may
/// still be. Any other code means that it never will be. Of the writes of one `line`, at most one is
/// unanswered at any shard.
///
/// During a split, a request by key goes to the shard's parent until that is known to be sealed. A request that names a
/// shard waits for the child, or fails with precondition_failed if it has the old number of shards.
class shard_router {
public:
  struct effects {
    std::vector<std::pair<node_id, shard_calls>> calls;  ///< may be lost
    std::vector<client_reply> replies;
    std::vector<feed_part> parts;  ///< with the owners' IDs; a part whose code is not ok is the last
    /// Requests wait for each of these keyspaces. Read its routes behind a barrier that starts from now on,
    /// pass them to `update` or `remove`, and call `looked_up` once.
    std::vector<std::string> lookups;
    /// The routes of these keyspaces may be outdated. This is a hint, which repeats: limit how often it is
    /// followed.
    std::set<std::string> stale;
    /// Without a `stream_timeout`: one sentence for each stream that no member has served for 5 s, once per
    /// outage.
    std::vector<std::string> stalls;
  };
  enum class lookup : std::uint8_t {
    done,
    failed,       ///< it is requested again at once if requests still wait, so pause before reporting this
    unavailable,  ///< likewise, but requests without `wait` are decided by what is known
  };

  /// \pre setup.next_nonce is set
  explicit shard_router(shard_router_setup setup);
  shard_router(const shard_router&) = delete;
  shard_router& operator=(const shard_router&) = delete;

  /// Routes older than the known ones are ignored. If a shard has a new group, requests that the old one
  /// cannot have executed go to the new one, and its streams end with `compacted`. After a split, the streams of
  /// keys go on, and those of whole shards end with precondition_failed.
  void update(keyspace_routes routes);
  void remove(std::string_view keyspace);
  void looked_up(std::string_view keyspace, lookup result, time_point now);
  /// Sends the requests that wait for a lookup and that the policy admits by now. The others keep waiting.
  void retry_held(time_point now);
  /// Null if the keyspace is not known.
  [[nodiscard]] const keyspace_routes* find(std::string_view keyspace) const;

  /// Nodes count as reachable until this says otherwise, and again once they reply. Calls at an unreachable
  /// node go elsewhere at once; it still gets probes.
  void set_hint(node_id node, node_hint hint, time_point now);
  void on(node_id from, const shard_replies& replies, time_point now);

  /// `request.shards` names the keyspace, and the body is as its machine takes it. A `shard` beyond the last
  /// is invalid_command. With `wait`, a request waits for a majority or for an overloaded member until its
  /// deadline.
  void submit(client_request request, time_point now);
  /// As at a feed, the owner gets a first part even if there are no rows, and returns `credit_cost` for each
  /// row.
  void subscribe(feed_subscribe request, time_point now);
  void credit(const feed_credit& credit);
  /// Ends the streams that the policy no longer admits.
  void check_streams(time_point now);
  /// Answers all requests and ends all streams, with `code` unless a write may have been executed.
  void close(errc code, const payload& why);

  /// Handles what is due, and returns all effects since the last call.
  [[nodiscard]] effects take(time_point now);
  /// When `take` must be called at the latest. Unset without requests and streams.
  [[nodiscard]] std::optional<time_point> due() const;
  /// The commands sent so far. The owner may add to these counts and reset them.
  [[nodiscard]] routing_stats& stats() { return stats_; }

  [[nodiscard]] std::size_t unanswered() const { return context_.writes + context_.reads; }
  [[nodiscard]] std::size_t streams() const { return streams_.size(); }
  /// \pre `take` was the last call
  void verify() const;

private:
  friend struct testing::spoil<shard_router>;

  /// The calls to one shard.
  struct channel {
    channel(routing_context& context, std::string name, const shard_route& route)
        : keyspace(std::move(name)), holders(context, route), writes(context, holders),
          reads(context, holders), streams(context, holders) {}
    channel(const channel&) = delete;
    channel& operator=(const channel&) = delete;
    /// The choice of holders may have changed.
    void retry_waiting() {
      writes.retry_waiting();
      reads.retry_waiting();
    }

    std::string keyspace;
    shard_holders holders;
    shard_writes writes;
    shard_reads reads;
    shard_streams streams;
    bool touched = false;                   ///< it is in `touched_`
    time_point scheduled = distant_future;  ///< its entry in `schedule_`, if it has one
  };
  /// The requests that wait for lookups of one keyspace.
  struct held_requests {
    std::list<routed_request> covered;  ///< by the lookup in progress
    std::list<routed_request> later;
    bool in_progress = false;
  };
  struct stream_place {
    group_id group{};                           ///< 0: it waits for a lookup
    std::optional<routed_stream> waiting = {};  ///< while it waits
  };
  /// How current the knowledge is by which a request is routed.
  enum class knowledge : std::uint8_t { cached, current, unavailable };

  void route(routed_request&& r, knowledge known, time_point now);
  /// Sets the request's shard and decides whether it may go there.
  [[nodiscard]] routing_policy::verdict admit(routed_request& r, const keyspace_routes* routes,
                                              time_point now);
  void dispatch(routed_request&& r, const keyspace_routes& routes, std::string_view suffix, time_point now);
  void dispatch_stream(routed_request& r, const keyspace_routes& routes, time_point now);
  /// Returns the route of `shard`, or that of the parent which must see the request first.
  [[nodiscard]] const shard_route& destination(const routed_request& r, const keyspace_routes& routes,
                                               std::uint32_t shard);
  void read_every_shard(routed_request&& r, const keyspace_routes& routes, const payload& body,
                        time_point now);
  void route_stream(routed_stream stream, time_point now);
  void reject(routed_request& r, errc code, payload why);
  void hold(routed_request&& r);
  /// Null unless the stream waits to be routed.
  [[nodiscard]] routed_stream* waiting_stream(token id);
  [[nodiscard]] std::vector<std::string> begin_lookups();
  /// Rejects the requests in `held_` whose deadlines are no later than `due_by`, by default as
  /// timed out.
  void reject_held(time_point due_by, const std::optional<std::pair<errc, payload>>& refusal);
  /// Does the work that channels have left, and lets them send. Returns whether that has left more.
  bool continue_requests(time_point now);

  /// A client that was idle during a split has sent its next writes to an erased parent. That stays in the routes until
  /// its holders have refused them, so that their outcome is known.
  void keep_unsettled_parents(const keyspace_routes& before, keyspace_routes& routes) const;
  /// Adapts a group's channel, if it has one, to new routes. `next` is null unless the group is one of their shards.
  void update_channel(group_id group, const shard_route* next, const keyspace_routes& routes, bool was_split);
  /// A group has turned a request away. If it is a parent, it is sealed.
  void note_seal(std::string_view keyspace, group_id group);
  /// Routes the requests anew that wait for a lookup because a group has turned them away.
  void release_turned_away(std::string_view keyspace);
  [[nodiscard]] channel& channel_of(const keyspace_routes& routes, const shard_route& route, time_point now);
  void touch(channel& c);
  void flush(channel& c, time_point now);
  void retire(group_id group, const failure& why);
  void retire_all(const keyspace_routes& routes, const failure& why);
  [[nodiscard]] static failure why_replaced(std::string_view keyspace);

  routing_context context_;
  std::map<std::string, keyspace_routes, std::less<>> keyspaces_;
  std::map<group_id, channel> channels_;
  std::vector<group_id> touched_;  ///< channels that may have something to send
  std::set<std::pair<time_point, group_id>> schedule_;
  std::map<std::string, held_requests, std::less<>> held_;
  time_point held_due_ = distant_future;  ///< the earliest deadline in `held_`
  std::vector<std::string> lookups_;
  std::map<token, stream_place> streams_;
  routing_stats stats_;
};

}  // namespace quorate
