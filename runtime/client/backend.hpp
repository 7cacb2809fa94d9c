// SPDX-License-Identifier: BSD-3-Clause
// The byte-level connection to a cluster beneath the typed handles.
#pragma once

#include "runtime/client/client.hpp"
#include "runtime/client/keyspace_client.hpp"

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

namespace quorate {

/// Carries commands, queries and event streams to a cluster. It fails over between nodes and retries a command
/// under the same ID. It need not keep commands in order; the handle does that.
/// All functions may be called from any thread and do not block. Callbacks run on any thread, possibly before the
/// call returns, and neither block nor throw.
/// Invariant: every request gets exactly one response, within the backend's timeout.
class backend {
public:
  /// Only the code `unknown_outcome` leaves open whether a command was executed. Such a command is never
  /// executed after one that was submitted after this response.
  using response = client::answer;
  struct request {
    bool is_query = false;
    std::string routing_key = {};
    payload body;  ///< begins with the service ID
    std::function<void(const response&)> done;
    std::string idempotency = {};  ///< of a command; see client::submit
    bool linearizable = true;      ///< of a query
    shard_selector shards = {};    ///< by default group 0
    /// If positive, this is a call of a pool, and its timeout. One sender's calls reach a singleton in order.
    duration pool_timeout = {};
    bool is_idempotent = false;  ///< of such a call
    std::stop_token stop = {};   ///< cancels such a call
  };
  /// Receives rows in order, each once, or finally a part whose code is not ok.
  using follower = std::function<void(const feed_part&)>;

  virtual ~backend() = default;

  virtual void submit(std::vector<request> requests) = 0;

  /// Streams the service's event rows, starting with the row that holds position `from`. The stream pauses while
  /// more than a fixed number of bytes is unacknowledged. \returns the stream's ID
  virtual std::uint64_t follow(service_id service, std::uint64_t from, follower receive) = 0;
  /// The same in one shard, or in group 0 if no keyspace is named. By default only group 0 is supported.
  virtual std::uint64_t follow_shard(const shard_selector& shard, service_id service, std::uint64_t from,
                                     follower receive) {
    if (shard.keyspace.empty())
      return follow(service, from, std::move(receive));
    receive({{}, {}, errc::invalid_command, payload{"this connection has no streams in keyspaces"}});
    return 0;
  }
  /// Like `follow_shard`, but may leave out the rows of other keys; see feed_row::follows_skipped. If `only` has a
  /// key and `shard` has a count, the stream follows that key through splits.
  virtual std::uint64_t follow_key(const shard_selector& shard, service_id service, std::uint64_t from,
                                   const key_filter& /*only*/, follower receive) {
    return follow_shard(shard, service, from, std::move(receive));
  }
  /// Reports that rows with this many bytes (the sum of `feed_row::bytes.size()`) were consumed.
  virtual void acknowledge(std::uint64_t stream, std::size_t bytes) = 0;
  virtual void unfollow(std::uint64_t stream) = 0;

  /// Looks up a keyspace without contacting its shards. The result may be outdated. By default it has one shard.
  // NOLINTBEGIN(performance-unnecessary-value-param): overrides keep the function
  virtual void describe(const std::string& /*keyspace*/,
                        std::function<void(const keyspace_description&)> done) {
    done({.shards = 1});
  }  // NOLINTEND(performance-unnecessary-value-param)

  /// Passes a message to the owner's `on_warning`, unless the connection is closed. By default it is dropped.
  virtual void post_warning(const std::string& /*message*/) {}

  /// Completes all open requests and streams, and all later ones, with `unknown_outcome` or `shutting_down`.
  /// It may wait for the backend's own threads, so it must not be called from a callback.
  virtual void close() = 0;
};

}  // namespace quorate
