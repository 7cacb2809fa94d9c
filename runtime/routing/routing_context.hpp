// SPDX-License-Identifier: BSD-3-Clause
// The state that the parts of a shard_router share: nodes, counts, and the output of the current turn.
#pragma once

#include "runtime/routing/message_batches.hpp"
#include "runtime/routing/routing_setup.hpp"
#include "runtime/routing/shard_calls.hpp"

#include <map>
#include <memory>
#include <set>
#include <vector>

namespace quorate {

/// Earlier than any clock's time, and safe to subtract from one.
inline constexpr time_point distant_past = time_point::min() / 2;
inline constexpr time_point distant_future = time_point::max() / 2;

/// What a router has observed of a node, over all shards.
struct node_observations {
  node_hint hint;
  bool silent = false;  ///< it let a call time out, and has sent nothing since
  time_point heard = distant_past;
  time_point lost_at = distant_past;    ///< when it became unreachable
  duration usual{};                     ///< response time
  time_point last_late = distant_past;  ///< when a response that had timed out was last counted

  [[nodiscard]] bool responsive() const { return hint.reachable && !silent; }
  /// How long it may be silent before its calls go elsewhere: max(50 ms, 4 x `usual`), and at most 2 s.
  [[nodiscard]] duration timeout() const;
  void add_response_time(duration took, time_point now);
};

struct merged_read;

/// A request from its submission to its reply.
struct routed_request {
  client_request request;  ///< of a stream, only what selects the shard
  time_point deadline{};
  bool is_stream = false;
  group_id ended{};                      ///< a group that turned it away for good; 0: none
  std::shared_ptr<merged_read> of = {};  ///< set in the parts of a read of every shard
  std::size_t part = 0;                  ///< the position of its response there

  /// Whether a node has addressed exactly one group, which may be a parent, by its shard and number of shards.
  [[nodiscard]] bool names_group() const {
    return request.from_node && request.shards.part == shard_selector::scope::shard &&
           request.shards.shards != 0;
  }
};

/// What a stream keeps when it goes from one group to another.
struct routed_stream {
  routed_stream() = default;
  /// Starts with the request's credits.
  explicit routed_stream(feed_subscribe asked);

  feed_subscribe request;
  std::int64_t credits = 0;              ///< of the owner; below 0 after a large row
  std::optional<std::string> last = {};  ///< the key of the last row delivered
  bool told = false;                     ///< the owner has had a part
  std::uint64_t first_told = 0;          ///< the start of the window in that part
  std::uint64_t keyspace_id = 0;         ///< that the positions belong to
  group_id ended{};                      ///< a sealed parent that it has left; 0: none

  void add_credits(std::size_t bytes);
};

struct merged_read {
  std::optional<routed_request> whole;  ///< unset once it is answered
  std::vector<payload> responses = {};
  std::size_t missing = 0;
  std::size_t bytes = 0;
};

/// Invariant: `writes`, `reads` and `bytes` count the requests that were passed to `count` and not yet to
/// `finish`.
struct routing_context {
  explicit routing_context(shard_router_setup given) : setup(std::move(given)) {}

  /// Clients and actors have the limits of `setup` each, so that neither can starve the other.
  [[nodiscard]] bool has_room_for(const client_request& request) const;
  void count(const routed_request& r);
  /// Gives the request its reply. `routed`: the reply names the request's shard.
  void finish(routed_request& r, client_reply reply, bool routed = true);
  void fail(routed_request& r, errc code, payload why, bool routed = true) {
    finish(r, {.id = {}, .code = code, .body = std::move(why)}, routed);
  }
  /// The request was not executed and never will be by `group`, which has ended or was replaced. It is routed
  /// anew.
  void reroute(routed_request&& r, group_id group);
  /// Charges a response to the answer budget. Returns false if there is no room.
  [[nodiscard]] bool charge(payload& response) const;

  shard_router_setup setup;
  std::map<node_id, node_observations> nodes;  ///< never erased, so references stay valid
  std::uint64_t last_id = 0;                   ///< of queries and subscriptions
  std::size_t writes = 0;
  std::size_t reads = 0;
  std::size_t bytes = 0;
  // The part of these that carries out actors' timers and messages.
  std::size_t node_writes = 0;
  std::size_t node_bytes = 0;

  // The output of the current turn.
  message_batches<node_id, shard_calls> calls;
  std::vector<client_reply> replies;
  std::vector<feed_part> parts;
  std::vector<std::string> stalls;
  std::set<std::string> stale;  ///< keyspaces
  // Work that the channels leave to the router.
  std::vector<routed_request> rerouted;
  std::vector<token> ended_streams;
  std::vector<routed_stream> rerouted_streams;

private:
  void uncount(const routed_request& r);
  void finish_part(const routed_request& part, client_reply reply);
};

/// One sentence for a request that fails with this code and was not executed.
[[nodiscard]] payload why_refused(errc code, const shard_selector& shard);

}  // namespace quorate
