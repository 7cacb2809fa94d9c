// SPDX-License-Identifier: BSD-3-Clause
// Admits the calls of C++ clients, which have their own sessions, for this node's shard replicas.
#pragma once

#include "runtime/routing/keyspace_admission.hpp"
#include "runtime/routing/router_messages.hpp"
#include "runtime/routing/shard_router.hpp"

#include <map>

namespace quorate {

/// Checks each call as the router checks its own requests, and keeps the clients' streams within their users'
/// grants. The calls of a client in another process are never forwarded: a node without a replica answers
/// `moved`.
class external_admission {
public:
  /// The result of a step. A message with an empty list is not sent.
  struct verdicts {
    shard_calls to_service;
    shard_replies to_client;
  };

  explicit external_admission(keyspace_admission& admission) : admission_(admission) {}

  /// Returns nothing if the decision should wait for a barrier of group 0, which it does not if `final`.
  [[nodiscard]] std::optional<verdicts> admit(const external_calls& calls, const shard_view& view,
                                              const shard_router& routes, bool final, time_point now);
  /// Refuses all calls with this code.
  [[nodiscard]] static shard_replies refuse(const shard_calls& calls, errc code, const payload& why);
  /// Removes from stream parts what their users may not see.
  [[nodiscard]] shard_replies filter(shard_replies replies);
  /// Ends the streams that are no longer authorized. Returns one entry for each client that has such streams.
  [[nodiscard]] std::vector<verdicts> check_streams(time_point now);
  /// Forgets a client. Returns the calls that stop its streams.
  [[nodiscard]] shard_calls forget(std::uint64_t client);

  [[nodiscard]] bool has_streams() const { return !streams_.empty(); }

private:
  struct stream {
    group_id group;
    principal who;
    keyspace_admission::stream_view view;
    std::uint64_t delivered = 0;  ///< bytes, as credits count them
    std::uint64_t removed = 0;    ///< bytes; the client returns credits only for what it receives
  };
  using stream_table = std::map<token, stream>;
  /// One message's calls for one shard.
  struct shard_step;

  void admit_commands(shard_step& step);
  void admit_queries(shard_step& step);
  void admit_streams(shard_step& step);
  /// Redacts the part. Returns false if the client has no such stream, or no longer.
  [[nodiscard]] bool pass(std::uint64_t client, group_id group, feed_part& part);
  void erase(std::uint64_t client, token id);

  keyspace_admission& admission_;
  std::map<std::uint64_t, stream_table> streams_;  ///< by client; none is empty
};

}  // namespace quorate
