// SPDX-License-Identifier: BSD-3-Clause
// The actor that runs a client's commands, queries and streams.
#pragma once

#include "runtime/client/client_inbox.hpp"

#include <caf/fwd.hpp>

#include <set>

namespace quorate {

/// A connection attempt's number is the node's number plus a multiple of this.
inline constexpr std::uint64_t client_nodes_max = 1'024;

/// The network connections of a client, as its actor sees them. Called on the actor's thread.
class client_connections {
public:
  struct member_changes {
    std::size_t added = 0;  ///< new nodes, which get the next numbers
    std::vector<std::size_t> removed;
  };

  virtual ~client_connections() = default;

  /// While a node is connected, it is not dialled.
  virtual void set_connected(std::size_t node, bool connected) = 0;
  /// Stops dialling a node that is also known under another address.
  virtual void set_duplicate(std::size_t node) = 0;
  /// Starts dialling new members, and stops dialling former ones that the user did not name.
  [[nodiscard]] virtual member_changes set_members(const std::vector<std::string>& addresses) = 0;
  [[nodiscard]] virtual std::string address_of(std::size_t node) const = 0;
};

struct client_actor_setup {
  std::string cluster;
  std::size_t nodes = 1;
  client_limits limits;
  std::uint64_t seed = 0;  ///< must differ between the clients of a cluster
  std::function<void(const std::string&)> warn;
  /// Outlives the actor. Null if the nodes run in this process.
  client_connections* connections = nullptr;
  caf::execution_unit* loop = nullptr;  ///< runs the actor; null: the scheduler does
  std::string principal = {};           ///< only for nodes in this process; others use the TLS identity
  std::string awaited_keyspace = {};    ///< see client_keyspaces::setup
  std::set<std::string> more_awaited_keyspaces = {};
};

/// Spawns an `answerer_actor`, which carries out the decisions of client_core, client_reads, client_streams,
/// client_keyspaces and client_pools. It exits when it finds the inbox closed.
[[nodiscard]] caf::strong_actor_ptr
spawn_client_actor(caf::actor_system& system, std::shared_ptr<client_inbox> inbox, client_actor_setup setup);

/// Returns 64 bits from the system's source of randomness.
[[nodiscard]] std::uint64_t random_seed();

}  // namespace quorate
