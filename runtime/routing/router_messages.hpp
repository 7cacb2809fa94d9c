// SPDX-License-Identifier: BSD-3-Clause
// The messages between a node's routing roles, its client service and the node. They stay within the process.
#pragma once

#include "runtime/routing/keyspace_routes.hpp"
#include "runtime/routing/shard_calls.hpp"

#include <map>
#include <string>
#include <vector>

namespace quorate {

/// client_service -> router: the calls of an authenticated C++ client, whose number is `calls.caller`. The
/// router validates and authorizes them, stamps them with `who`, and prefixes idempotency keys with the
/// user's name.
struct external_calls {
  static constexpr std::string_view name = "external_calls";
  principal who;
  shard_calls calls;
};
QUORATE_LOCAL_MESSAGE(external_calls, router)

/// router -> client_service, for the client `replies.caller`.
struct external_replies {
  static constexpr std::string_view name = "external_replies";
  shard_replies replies;
};
QUORATE_LOCAL_MESSAGE(external_replies, client_service)

/// client_service -> router: the client's connection has ended, and with it its streams.
struct external_gone {
  static constexpr std::string_view name = "external_gone";
  std::uint64_t client = 0;
};
QUORATE_LOCAL_MESSAGE(external_gone, router)

/// client_service -> router: an authenticated client asks where a keyspace's shards are. Gets one
/// `routes_reply`.
struct routes_request {
  static constexpr std::string_view name = "routes_request";
  std::uint64_t client = 0;
  token id;  ///< the client's own
  std::string keyspace;
  /// Read the map behind a barrier of group 0, as for shard_router::effects::lookups. That is always done
  /// before no_such_keyspace. If group 0 is unavailable, known routes are returned anyway.
  bool current = false;
};
QUORATE_LOCAL_MESSAGE(routes_request, router)

struct node_address {
  node_id id;
  std::string name;
  std::string address;  ///< of its peer port, "host:port"; empty if the record has none
  friend bool operator==(const node_address&, const node_address&) = default;
};

/// router -> client_service. It and its request can be serialized (routing_codec.hpp), and are passed on as
/// they are.
struct routes_reply {
  static constexpr std::string_view name = "routes_reply";
  std::uint64_t client = 0;
  token id;
  errc code = errc::ok;  ///< or no_such_keyspace, no_quorum, moved or overloaded
  std::string why = {};
  keyspace_routes routes = {};           ///< its name is set in any case
  std::vector<node_address> nodes = {};  ///< that the routes name
};
QUORATE_LOCAL_MESSAGE(routes_reply, client_service)

/// router and shard_service -> node: what to add to the counters of each keyspace. Each sends it at most once
/// per `interval`, and only after traffic.
struct routing_stats {
  static constexpr std::string_view name = "routing_stats";
  static constexpr duration interval = std::chrono::milliseconds{250};
  struct counts {
    std::uint64_t commands = 0;   ///< that this node has taken from clients and sent to a shard
    std::uint64_t forwarded = 0;  ///< of those, the ones that it first sent to another node
    std::uint64_t batches = 0;    ///< executed with commands that were submitted to this node's replicas
  };
  std::map<std::string, counts, std::less<>> keyspaces;
};
QUORATE_LOCAL_MESSAGE(routing_stats, node)

/// shard_service -> itself. It arrives behind the messages that wait now, so that their replies leave
/// together.
struct flush_replies {
  static constexpr std::string_view name = "flush_replies";
};
QUORATE_LOCAL_MESSAGE(flush_replies, shard_service)

}  // namespace quorate
