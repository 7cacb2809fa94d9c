// SPDX-License-Identifier: BSD-3-Clause
// The node's actor, which owns the `node` and runs its roles as actors.
#pragma once

#include "actors/shell/live_actors.hpp"
#include "actors/shell/worker_pool.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/routing/shell/type_ids.hpp"

namespace quorate {

using node_actor =
    caf::typed_actor<caf::result<void>(origin, founded), caf::result<void>(origin, not_founded),
                     caf::result<void>(origin, connectivity), caf::result<void>(origin, replica_stats),
                     caf::result<void>(origin, client_requests), caf::result<void>(origin, balancer_stats),
                     caf::result<void>(origin, sync_stats), caf::result<void>(origin, handover),
                     caf::result<void>(origin, epoch_began), caf::result<void>(origin, epochs_retired),
                     caf::result<void>(origin, record_changed), caf::result<void>(origin, start_shard),
                     caf::result<void>(origin, erase_shard), caf::result<void>(origin, shard_sleeps),
                     caf::result<void>(origin, node_view), caf::result<void>(origin, routing_stats),
                     caf::result<void>(journal_done), caf::result<void>(node_task)>;

/// Returns the local actor of this kind, or null if it does not run. \pre it implements `Handle`
template <class Handle>
Handle local_actor(const links& all, role_kind kind, group_id group = group_id{0}) {
  return caf::actor_cast<Handle>(all.own().find(lasting_role(kind, group)));
}

template <class Role>
actor_of<Role> local_role(const links& all, group_id group = group_id{0}) {
  return local_actor<actor_of<Role>>(all, Role::kind, group);
}

/// What the node's actor shares with its `node_host`. For the functions, see `node_host_setup`.
struct node_runner_parts {
  origin self;
  std::shared_ptr<shell_environment> environment;
  std::shared_ptr<status_board> board;
  std::shared_ptr<quorate::shard_board> shard_board;
  std::shared_ptr<live_actors> actors;
  vital_parts vital;
  std::shared_ptr<shard_stores> stores;  ///< may be null
  worker_pool* disk_work = nullptr;      ///< see shard_lifecycle
  std::function<void(const role_address&, const caf::strong_actor_ptr&)> published;
  std::function<void(const role_address&)> withdrawn;
  std::function<void(const wire::Epoch&)> members_changed;
  std::function<void()> restart;
  std::function<void(const std::vector<traced_batch>&)> traced;
  std::shared_ptr<peer_intake> intake = {};  ///< may be null

  /// Makes the actor vital, and reachable at `address`. If the host has stopped, tells it to end and returns false.
  bool keep(const role_address& address, const caf::strong_actor_ptr& handle) const;
};

[[nodiscard]] node_actor spawn_node(caf::actor_system& system, node_setup setup, node_runner_parts parts);

}  // namespace quorate
