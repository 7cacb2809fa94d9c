// SPDX-License-Identifier: BSD-3-Clause
// Runs one node's roles as CAF actors.
#pragma once

#include "actors/shell/shell.hpp"
#include "actors/shell/vital_parts.hpp"
#include "runtime/messages/pool_figures.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/node/node.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/observe/status_board.hpp"
#include "runtime/ports/gateway/reply_router.hpp"
#include "runtime/shards/shard_stores.hpp"

#include <caf/actor_system.hpp>

#include <chrono>
#include <future>

namespace quorate {

class access_control;
class keyspace_streams;
class live_actors;
class peer_intake;
class pool_host;
class user_query_pool;
class worker_pool;

struct node_host_setup {
  node_setup node;                                ///< what `saved` and `state` point to belongs into `kept`
  std::shared_ptr<quorate::links> links;          ///< where the roles find those of other nodes
  std::shared_ptr<journal> target;                ///< the same as node.saved
  std::vector<std::shared_ptr<const void>> kept;  ///< owners of node.saved and node.state
  std::uint64_t seed = 1;
  caf::execution_unit* loop = nullptr;       ///< runs what does not block; null: the scheduler does
  std::shared_ptr<alarm_clock> alarms = {};  ///< null: a thread of the node's own
  bool threads = true;  ///< what may block gets a thread of its own; false under a deterministic scheduler
  std::function<void(severity, std::string_view log_prefix, const std::string& line)> log;
  bool trace = false;                                       ///< `log` takes each step of each role, too
  std::function<void(const measure_effect&)> measure = {};  ///< takes what roles measure; from any thread
  /// How far batches are at this node; from any thread. Null: nobody wants to know.
  std::function<void(const mark_effect&, time_point now)> mark = {};
  /// Other nodes have traced these; from the node's actor.
  std::function<void(const std::vector<traced_batch>&)> traced = {};
  std::shared_ptr<outcome_counts> client_commands =
      std::make_shared<outcome_counts>();  ///< of other processes' clients
  bool verify = false;                     ///< each role checks its invariants after each step: for tests
  std::function<void(const std::string& message)> fatal;
  /// A role has started: tell other nodes. Called from the node's actor.
  std::function<void(const role_address&, const caf::strong_actor_ptr&)> published;
  /// A role has ended for good. Called from the node's actor, as the next two are.
  std::function<void(const role_address&)> withdrawn;
  /// Another epoch has begun, or this node has just heard of one.
  std::function<void(const wire::Epoch&)> members_changed;
  /// The node has another number from now on, which its journal knows: make it anew. Null: nothing happens.
  std::function<void()> restart;
  /// Answers to clients, by edge. Called from the gateway's actor.
  reply_router replies;
  /// Who may do what, for clients of other processes; see client_service_setup.
  std::function<shared_rules()> rules = {};
  /// Parts of event streams. Called from the gateway's actor. Null: nobody subscribes.
  std::function<void(std::vector<feed_part>)> feeds = {};
  std::shared_ptr<access_control> access = {};  ///< see client_service_setup
  std::function<std::string()> identity = {};   ///< the same
  /// The stores of this node's shards. Null: the node neither holds shards nor routes to them.
  std::shared_ptr<shard_stores> shards = {};
  std::function<duration(time_point now)> wall_clock = {};  ///< see shell_environment
  std::shared_ptr<pool_host> pools =
      {};  ///< null: the node neither runs pools nor routes to them; needs `shards`
};

/// A node's actors: node, gateway, journal and all roles. Destroying it ends them; where one of them ends
/// otherwise, `fatal` is called with its name.
class node_host {
public:
  node_host(caf::actor_system& system, node_host_setup setup);
  ~node_host();
  node_host(const node_host&) = delete;
  node_host& operator=(const node_host&) = delete;

  /// Hands requests to the node's edge, or to its router if they name a keyspace or a pool. From any thread.
  void submit(std::vector<client_request> requests);
  /// Event streams, of group 0 or of the keyspace that the request names: parts come by `feeds`. From any thread.
  void subscribe(feed_subscribe request);
  void give_credit(feed_credit credit);
  /// Hands an operator's request about keyspaces to the planner. The reply goes to the edge of its token. From any thread.
  void administer(keyspace_admin request);
  /// The latest view of the cluster's shards; null until the cluster is founded. Cheap. From any thread.
  [[nodiscard]] shared_view shard_view() const { return shard_board_->view(); }
  /// The same view, with the figures of this node's shard replicas. From any thread.
  [[nodiscard]] shard_board::contents shard_figures() const { return shard_board_->get(); }
  /// For a fenced node, where no role writes to it.
  [[nodiscard]] shard_board& idle_shard_board() { return *shard_board_; }
  /// Hands an operator's wishes to the node's replica. From any thread.
  void change(std::vector<change_request> requests);
  /// Hands an administrator's request to all replicas of this node. From any thread.
  void repair_programs(const program_request& request);
  [[nodiscard]] const program_settings& program() const { return program_; }
  /// Another balancing policy from now on, for what this node's clients send. Fails with errc::not_founded
  /// before there is a cluster. From any thread.
  [[nodiscard]] status change_policy(balancers::chosen_policy chosen);
  /// What other nodes' consoles are to show of this one. From any thread.
  void tell_figures(wire::Figures now);
  /// Other nodes are to add what they have done for this batch. From any thread.
  void tell_traced(traced_batch what);
  /// Whether each step of each role is logged. From any thread.
  void set_trace(bool on) { environment_->trace = on; }
  /// How much room there is on this node's disks. From any thread.
  void tell_room(disk_level level);
  /// Return false while the node has no cluster.
  bool tell_room(const disk_room& room);
  bool tell_measured(const disk_measured& measured);
  /// Queues rows for the journal, without waiting for them. From any thread.
  void save(std::vector<journal_op> rows, bool sync);
  [[nodiscard]] status_board::contents figures() const { return board_->get(); }
  /// Null if the node has no pool roles.
  [[nodiscard]] pool_host* pools() const { return pools_.get(); }
  [[nodiscard]] pool_figures figures_of_pools() const;
  /// Begins to finish the calls of pools and to hand singletons over. Returns false if the pool roles do not run.
  bool begin_pool_drain();

  /// Has others take over what only this node does for them, in group 0 and in its shards, before it stops; returns when that is done, at the latest
  /// after `within`. From any thread but the scheduler's.
  void step_aside(std::chrono::milliseconds within);
  /// Ends all actors, and waits for them unless the scheduler is a deterministic one. Not from an actor.
  void stop();

private:
  void create_pools();
  /// Lets batches and reads of the node use several threads.
  void spread_work(node_setup& node);
  [[nodiscard]] reader_offload offload_of(group_id group) const;
  void submit_to_edge(std::vector<client_request> requests);
  void submit_to_router(std::vector<client_request> requests);
  void submit_to_pools(const client_request& request);
  void attach_pools(node_host_setup& setup);
  /// The reply to a keyspace request while the shard roles do not run.
  [[nodiscard]] client_reply without_shard_roles(token request) const;

  std::shared_ptr<shell_environment> environment_;
  std::shared_ptr<status_board> board_;
  std::shared_ptr<shard_board> shard_board_ = std::make_shared<shard_board>();
  std::shared_ptr<live_actors> actors_;
  std::shared_ptr<keyspace_streams> streams_;
  /// For the shards: readers, feeds and timekeepers; syncs and store directories. Null under a deterministic scheduler.
  std::unique_ptr<worker_pool> query_pool_;
  std::unique_ptr<worker_pool> disk_pool_;
  std::unique_ptr<worker_pool> long_query_pool_;  ///< for all groups
  std::unique_ptr<worker_pool> journal_pool_;     ///< one thread, cheaper to wake than a detached actor's
  std::unique_ptr<user_query_pool> user_query_pool_;
  std::unique_ptr<user_query_pool> execution_pool_;  ///< null without an event loop
  std::shared_ptr<peer_intake> intake_;              ///< null without a disk
  vital_parts vital_;
  caf::strong_actor_ptr node_;
  caf::actor_system& system_;
  bool threads_;
  reply_router replies_;
  origin own_;
  bool has_shards_;
  struct aside_count;
  std::shared_ptr<aside_count> aside_;
  std::shared_ptr<pool_host> pools_;
  program_settings program_;
};

}  // namespace quorate
