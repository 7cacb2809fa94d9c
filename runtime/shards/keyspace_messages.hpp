// SPDX-License-Identifier: BSD-3-Clause
// The messages with which a node's gateway and its shard roles request work from one another.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/shards/shards.pb.h"

#include <vector>

namespace quorate {

/// The router and the planner use group 0 as clients do, through `client_requests` with tokens of these edge IDs. The edge
/// returns the replies as `router_replies` and `planner_replies`.
inline constexpr edge_id router_edge{253};
inline constexpr edge_id planner_edge{254};

struct router_replies {
  static constexpr std::string_view name = "router_replies";
  std::vector<client_reply> list;
};
QUORATE_LOCAL_MESSAGE(router_replies, router)

struct planner_replies {
  static constexpr std::string_view name = "planner_replies";
  std::vector<client_reply> list;
};
QUORATE_LOCAL_MESSAGE(planner_replies, planner)

/// edge, router -> replica: the replies to requests with a `courier_token`.
struct courier_replies {
  static constexpr std::string_view name = "courier_replies";
  std::vector<client_reply> list;
};
QUORATE_LOCAL_MESSAGE(courier_replies, replica)

/// The token of a request by which the replica of `group` carries out timers or messages. Only the low 23 bits of
/// `number` are used.
[[nodiscard]] constexpr token courier_token(group_id group, std::uint64_t number) {
  return request_token(router_edge,
                       std::uint64_t{1} << 55 | std::uint64_t{group.value} << 23 | (number & 0x7f'ffff));
}

/// Removes the replies with such tokens from `replies`, and sends them to their replicas.
template <class Out>
void return_to_couriers(std::vector<client_reply>& replies, node_id self, Out& o) {
  std::erase_if(replies, [&](const client_reply& one) {
    if (one.id.value >> 55 != courier_token({}, 0).value >> 55)
      return false;
    o.send_now(aim{group_id{static_cast<std::uint32_t>(one.id.value >> 23)}}, self, courier_replies{{one}});
    return true;
  });
}

/// gateway -> router: requests whose `shards` names a keyspace, with bodies as the keyspace's machine takes them. Each gets
/// one `client_replies` entry by its deadline.
struct keyspace_requests {
  static constexpr std::string_view name = "keyspace_requests";
  std::vector<client_request> list;
};
QUORATE_LOCAL_MESSAGE(keyspace_requests, router)

/// gateway -> router: an event stream of one shard. The gateway gets `feed_parts` as from a feed, across moves.
struct keyspace_subscribe {
  static constexpr std::string_view name = "keyspace_subscribe";
  feed_subscribe request;
};
QUORATE_LOCAL_MESSAGE(keyspace_subscribe, router)

struct keyspace_credit {
  static constexpr std::string_view name = "keyspace_credit";
  feed_credit credit;
};
QUORATE_LOCAL_MESSAGE(keyspace_credit, router)

/// gateway -> planner: an operator's request. Gets one `client_replies` entry by its deadline.
struct keyspace_admin {
  static constexpr std::string_view name = "keyspace_admin";
  enum class action : std::uint8_t {
    /// Creates `keyspace`, or changes its replicas or protocol; fields that are 0 or empty keep their defaults. Naming the
    /// number of shards without `auto_shards` switches that off.
    put,
    drop,   ///< the keyspace `keyspace.name()`
    drain,  ///< moves all replicas away from `node`, so that it can be removed
    /// Waits until the drained `node` has left the cluster, and responds with group 0's serialized
    /// wire::Epoch.
    /// Fails with invalid_command if the node is not being drained.
    await_removal,
    cancel_drain,  ///< keeps `node` in the cluster; does nothing unless it is draining
    /// Raises the number of shards to `keyspace.shards()`. If that is 0, it waits for the split in progress, or else
    /// doubles the number. `force` overrides a worker of an earlier release. After an error, some doublings may be done.
    split,
    cancel_split,  ///< gives up the doublings that are not yet ordered
  };
  token id;
  action what = action::put;
  shards::Keyspace keyspace = {};
  std::string node = {};
  bool force = false;
  principal who = {};
  duration timeout{};
  bool resume = false;  ///< of a drain: fail with precondition_failed instead of beginning one
};
QUORATE_LOCAL_MESSAGE(keyspace_admin, planner)

/// The body of a successful reply to `keyspace_admin` if the change goes on after the deadline. A finished
/// one has another body.
inline constexpr std::string_view keyspace_change_continues = "continues";
/// The body of a successful reply to a drain that has marked the node as draining.
inline constexpr std::string_view node_is_drained = "drained";

/// reconciler -> planner: submit these to group 0 once. The reconciler repeats them until the map shows them.
struct shard_reports {
  static constexpr std::string_view name = "shard_reports";
  shards::Command::Reports reports;
};
QUORATE_LOCAL_MESSAGE(shard_reports, planner)

}  // namespace quorate
