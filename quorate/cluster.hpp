// SPDX-License-Identifier: BSD-3-Clause
// A whole cluster in your actor system, with its storage in memory.
//
//   quorate::cluster cluster{system, {.nodes = 3}, quorate::replicate<counter, Add, Get>("visits")};
//   auto visits = cluster.actor<counter>("visits");
//
// The nodes run the same consensus and execution code as durable ones, without sockets, files or access control.
// The data is lost when the object is destroyed.
#pragma once

#include "quorate/cluster_access.hpp"
#include "quorate/pool.hpp"

#include <concepts>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

class in_process_backend;
class local_cluster;
struct local_options;

struct cluster_options {
  int nodes = 3;                     ///< 1 to 9; they are numbered from 1
  std::string protocol = "mencius";  ///< "paxos", "raft" or a plug-in (docs/internals/plugins.md)
  handle_options handles = {};
  std::uint32_t shards =
      4;  ///< of `handles.keyspace` and of the actors' keyspaces, which the cluster creates
  std::string balancer = "local";
  std::string sync = "push-pull";
  std::map<std::string, std::string> protocol_options = {};
  std::map<std::string, std::string> balancer_options = {};
  std::map<std::string, std::string> sync_options = {};
};

/// The functions that inject faults throw std::out_of_range for an unknown node. Call them, and the destructor,
/// from one thread at a time and not from an actor.
class cluster : public cluster_access {
public:
  /// Starts the nodes with the key-value store, the log and these actors. Requests may be sent at once. Throws
  /// std::invalid_argument for an invalid option or actor name.
  cluster(caf::actor_system& system, const cluster_options& options, std::vector<replicated_actor> actors);
  /// The same with actors, pools and singletons. The nodes are named "n1", "n2" and so on.
  template <cluster_program_part... Parts>
  explicit cluster(caf::actor_system& system, const cluster_options& options = {}, Parts... parts)
      : cluster(make_program(std::move(parts)...), nullptr, system, options) {}
  ~cluster();

  /// Stops a node, which loses what it has not synced. Does nothing if the node is down.
  void crash(int node);
  /// Starts a node from what it had synced. Does nothing if the node is up.
  void restart(int node);
  /// Separates these nodes from the others, replacing any earlier partition. Handles still reach all nodes.
  void partition(const std::vector<int>& nodes);
  /// Ends the partition.
  void heal();

protected:
  cluster(const local_options& internals, caf::actor_system& system, const cluster_options& options,
          std::vector<replicated_actor> actors);
  /// `internals` may be null.
  cluster(cluster_program program, const local_options* internals, caf::actor_system& system,
          const cluster_options& options);

  [[nodiscard]] const local_cluster& local_nodes() const { return *nodes_; }
  [[nodiscard]] int node_count() const { return size_; }
  [[nodiscard]] const std::set<std::string>& keyspaces() const { return keyspaces_; }
  /// Throws std::out_of_range for an unknown node.
  [[nodiscard]] node_id id_of(int node) const;
  /// The node runs these actors from its next start on. Throws std::invalid_argument for an invalid name.
  void set_program(int node, std::vector<replicated_actor> actors);
  /// Actors of the same classes are one program, unless their `release` differs.
  void set_program(int node, std::vector<replicated_actor> actors, std::uint64_t release);
  /// Like `crash`, but the node first stores all that it has executed.
  void stop_cleanly(int node);
  /// The same for its pools. Throws std::invalid_argument for an invalid name or option.
  void set_pools(int node, const cluster_program& program);
  /// Adds a voting node and returns its number. Throws std::runtime_error if the cluster refuses. \pre `drive_` is set
  int add_node();

  /// If set, lets the actors of crashed nodes end, so that they no longer write to their disks.
  std::function<void()> finish_crashes_;

private:
  int size_;
  int first_size_;  ///< handles connect to these nodes
  bool has_pools_ = false;
  std::set<std::string> keyspaces_;
  std::unique_ptr<local_cluster> nodes_;
  std::shared_ptr<in_process_backend> backend_;
};

}  // namespace quorate
