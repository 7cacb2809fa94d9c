// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a client protocol reads and writes a node's data.
#pragma once

#include "actors/service.hpp"
#include "actors/store.hpp"
#include "actors/traffic.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/shard_view.hpp"

#include <memory>
#include <vector>

namespace quorate {

class access_control;
class state_machine;
class call_prober;
class crash_notes;
struct pool_interface;

/// Commands, queries and event streams. Thread-safe, and no function blocks.
/// Replies and stream parts go to the sink that the node has for the edge ID in the request's token.
class data_backend {
public:
  virtual ~data_backend() = default;

  /// Each request gets exactly one reply. Pass all requests that are ready: they share a batch.
  /// Requests and streams whose `shards` names a keyspace go to that keyspace.
  virtual void submit(std::vector<client_request> requests) = 0;
  /// Opens an event stream. A credit with `stop` ends it.
  virtual void subscribe(feed_subscribe request) = 0;
  virtual void credit(feed_credit credit) = 0;
  /// Returns a view of the service's local state, which may be stale; null while the node is unhealthy.
  [[nodiscard]] virtual std::shared_ptr<const store_view> state(service_id service) const = 0;
  /// Like `state`, but also without a majority or disk space. Null before the node has a cluster.
  [[nodiscard]] virtual std::shared_ptr<const store_view> local_state(service_id service) const {
    return state(service);
  }
  /// Returns this node's copy of the shard map, which may be stale; null before the node has a cluster.
  [[nodiscard]] virtual shared_view shards() const = 0;
  /// Returns the keyspaces of this node's configuration that `view` has never had.
  [[nodiscard]] virtual std::vector<waiting_keyspace> waiting_keyspaces(const shard_view& /*view*/) const {
    return {};
  }

  /// False while the node loads its data, or waits to bootstrap or join. It then runs no roles.
  [[nodiscard]] virtual bool has_joined() const { return true; }
  [[nodiscard]] virtual health_state health() const = 0;
  /// Returns the cluster's feature level as far as this node knows; 0 before it has a cluster.
  [[nodiscard]] virtual std::uint32_t level() const = 0;
  /// Whether commands and queries begin with a service ID (actors/service.hpp).
  [[nodiscard]] virtual bool has_services() const = 0;
  /// An instance of the node's state machine, for its functions that any thread may call. May be null.
  [[nodiscard]] virtual const state_machine* hosted_machine() const { return nullptr; }
  /// For a query_guard around the program's code. Both may be null.
  [[nodiscard]] virtual crash_notes* crashes() const { return nullptr; }
  [[nodiscard]] virtual call_prober* probes() const { return nullptr; }
  /// Returns this program's pool or singleton of that name, or null. It lives as long as the backend.
  [[nodiscard]] virtual const pool_interface* find_pool(std::string_view /*name*/) const { return nullptr; }
  /// Returns the names of all of them.
  [[nodiscard]] virtual std::vector<std::string> pool_names() const { return {}; }

  /// Fails if the cluster's state machine or feature level cannot serve the route with this path pattern.
  [[nodiscard]] virtual status check_route(std::string_view path) const = 0;
  /// Returns further fields for the error of a route that `check_route` has refused; see `error_answer`.
  [[nodiscard]] virtual std::string refusal_fields(std::string_view /*path*/) const { return {}; }
  /// The access control that all client ports share. Never null.
  [[nodiscard]] virtual std::shared_ptr<access_control> access() const = 0;
};

}  // namespace quorate
