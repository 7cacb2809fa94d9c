// SPDX-License-Identifier: BSD-3-Clause
// A client's routing of keyspace requests, without actors, threads and clocks.
#pragma once

#include "actors/prng.hpp"
#include "runtime/client/backend.hpp"
#include "runtime/client/client_streams.hpp"
#include "runtime/client/keyspace_client.hpp"
#include "runtime/routing/shard_router.hpp"

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

namespace quorate {

/// Connects a `shard_router` to a client's connections, which are numbered from 0: it fetches routes from any
/// node, fetches them again when they seem outdated, and says which nodes to dial.
/// Invariant: a write gets `unknown_outcome` only when all earlier writes have their response. The next
/// write's `done_below` is then above it, so it cannot be executed after that one.
class client_keyspaces {
public:
  struct setup {
    std::uint64_t client = 0;  ///< its number at the nodes
    client_limits limits;
    std::uint64_t seed = 0;
    /// The only connection is to a node in this process, which passes calls on to the other nodes.
    bool relayed = false;
    std::string awaited = {};  ///< a keyspace that is being created, so that requests wait for it
    std::set<std::string> more_awaited = {};
  };
  using description_callback = std::function<void(const keyspace_description&)>;

  struct effects {
    std::vector<std::pair<std::size_t, shard_calls>> calls;
    std::vector<std::pair<std::size_t, routes_request>> lookups;
    std::vector<std::pair<token, backend::response>> responses;
    std::vector<feed_part> parts;  ///< with rows, or the last
    std::vector<std::string> stalls;
    /// The keyspaces whose routes have been fetched, or were found to be gone.
    std::vector<std::pair<std::string, keyspace_description>> described;
    std::vector<std::pair<description_callback, keyspace_description>> descriptions;
    bool addresses_changed = false;
  };

  explicit client_keyspaces(setup settings);

  void set_round_trip(node_id node, duration round_trip);
  void connected(std::size_t connection, node_id node, time_point now);
  void lost(std::size_t connection, time_point now);
  void on(std::size_t connection, const shard_replies& replies, time_point now);
  void on(const routes_reply& reply, time_point now);

  /// Takes all of the request but its callback.
  void submit(token id, backend::request& request, time_point now);
  void describe(const std::string& keyspace, description_callback done, time_point now);
  /// With the scope `key` and a count of shards, the stream follows `wanted.only_key.key` through splits.
  void follow(token owner, const client_streams::wish& wanted, shard_selector shard, time_point now);
  /// These two do nothing if the stream is not one of these.
  void acknowledge(token owner, std::size_t bytes);
  void stop(token owner);
  /// Whatever waits fails with this code, or with unknown_outcome if it may have been executed.
  void fail_all(errc code, const std::string& why);

  /// Call it after the functions above, and every 10 ms or so.
  [[nodiscard]] effects take(time_point now);
  /// The peer addresses of the nodes that hold shards of the keyspaces in use.
  [[nodiscard]] std::set<std::string> addresses() const;

private:
  class client_policy;
  class client_links;
  struct describer {
    description_callback done;
    time_point deadline{};
  };
  /// What is known about the lookups of one keyspace.
  struct lookup {
    token id{};  ///< of the one in progress; 0: none
    time_point ask_at{};
    bool router_waits = false;
    std::vector<describer> describers = {};
    time_point refetch_from = distant_past;
    std::vector<node_address> nodes = {};
  };

  struct open_write {
    bool finished = false;
    std::optional<std::pair<token, backend::response>> withheld = std::nullopt;
  };

  void respond(token id, backend::response response);
  void collect(std::size_t responder, time_point now);
  void begin_lookup(lookup& state, time_point now);
  void continue_lookup(const std::string& keyspace, lookup& state, time_point now);
  void finish_lookup(const std::string& keyspace, lookup& state, const keyspace_description& result,
                     time_point now);
  [[nodiscard]] std::optional<std::size_t> connection_to(node_id node) const;

  setup setup_;
  std::shared_ptr<client_policy> policy_;
  std::shared_ptr<client_links> links_;
  shard_router router_;
  std::map<std::size_t, node_id> connections_;
  std::size_t asked_last_ = 0;  ///< the connection of the latest lookup
  std::map<std::string, lookup, std::less<>> lookups_;
  std::uint64_t lookups_begun_ = 0;
  std::deque<open_write> writes_;                      ///< from the oldest without a response on
  std::unordered_map<token, open_write*> unfinished_;  ///< point into `writes_`
  std::set<token> paced_;  ///< streams whose owners return the credit for their rows' bytes
  effects effects_;
};

}  // namespace quorate
