// SPDX-License-Identifier: BSD-3-Clause
// A whole cluster inside one caf::actor_system: for embedding, samples and tests.
#pragma once

#include "actors/shell/links.hpp"
#include "actors/state_machine.hpp"
#include "actors/traffic.hpp"
#include "protocols/contract.hpp"
#include "runtime/embed/local_keyspace.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <caf/fwd.hpp>

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>

namespace quorate {

struct pool_definition;

/// Makes CAF know our messages; call it first thing, before any `caf::actor_system_config` is made.
void initialize();

/// A cluster of nodes n1, n2, …, that run this state machine: `local_spec("bank", 5)`.
[[nodiscard]] cluster_spec local_spec(std::string machine, std::size_t nodes);

struct local_options {
  /// A state machine of your own; empty: the spec's built-in one.
  machine_factory make_machine = {};
  /// A protocol of your own, which need not be registered; null: the spec's.
  const protocol* ordering = nullptr;
  /// A balancing policy of your own, which need not be registered; empty: the spec's.
  balancers::chosen_policy balancing = {};
  /// Wraps the way of one node's role to another node: null keeps it direct. For tests: a lossy link.
  std::function<caf::strong_actor_ptr(node_id from, node_id to, const role_address& role,
                                      const caf::strong_actor_ptr& handle)>
      between = {};
  /// Also what may block runs on CAF's scheduler: for its deterministic coordinator.
  bool deterministic = false;
  std::uint64_t seed = 1;
  node_timings timings = {};
  log_limits log = {};
  /// Takes all log lines. Empty: warnings and errors go to stderr.
  std::function<void(severity, node_id, std::string_view log_prefix, const std::string& line)> logger = {};
  bool trace = false;   ///< `logger` is told each step of each role, too, with severity::trace
  bool verify = false;  ///< each role checks its invariants after each step: for tests
  /// A part of a node has ended by an error; nothing: a broken invariant, which ends the process.
  std::function<void(node_id, const std::string& why)> fatal = {};
  /// State machines of your own that the spec and keyspaces can name, besides the built-in ones and `make_machine`.
  std::vector<machine_row> machines = {};
  /// Whether the nodes can hold keyspaces. Implied if the spec has keyspaces or `machines` is not empty.
  bool keyspaces = false;
  /// Returns a node's calendar time since 1970 for a value of the actor system's clock. Empty: the system's clock.
  std::function<duration(node_id, time_point now)> wall_clock = {};
  plan_gate may_follow_plan = {};
  /// The pools that the nodes run, in the cluster's actor system. If not null, it implies `keyspaces`.
  std::shared_ptr<const std::vector<pool_definition>> pools = {};
  std::string pool_keyspace = {};  ///< the handle_options::keyspace of their instances
  std::uint64_t program = 0;       ///< see program_settings::id
  bool has_probes = false;         ///< see make_local_prober
};

/// n nodes, each with its own actors, journal and store in memory, connected directly. The same roles, shells
/// and node assembly as in processes; only the transport and the disks are missing.
class local_cluster {
public:
  /// \pre `initialize` has been called before the system's configuration was made; the spec has 1 to 9 nodes and names the
  /// machine, protocol and policy of `options`, where these are given, or built-in ones; factories do not throw. What does not
  /// hold ends the program with a sentence (ENSURE).
  local_cluster(caf::actor_system& system, const cluster_spec& spec, local_options options = {});
  /// Answers all open calls: unknown_outcome.
  ~local_cluster();
  local_cluster(const local_cluster&) = delete;
  local_cluster& operator=(const local_cluster&) = delete;

  using answer = std::function<void(client_reply)>;

  /// Hands a command or query to a node's edge; `done` is called once, on one of CAF's threads.
  /// Errors come as codes in the reply: no_quorum, unknown_outcome, overloaded, …; not_founded where there is no such node.
  void submit(node_id node, client_request request, answer done);

  /// The same with a future. Not under the deterministic coordinator, where nobody else would run.
  [[nodiscard]] std::future<client_reply> write(node_id node, std::string key, std::string body,
                                                duration timeout = std::chrono::seconds{5});
  [[nodiscard]] std::future<client_reply> read(node_id node, std::string query,
                                               duration timeout = std::chrono::seconds{5});

  /// A handle for requests to a keyspace. Requests to one of the spec wait until the cluster has created it.
  [[nodiscard]] local_keyspace keyspace(std::string name) { return local_keyspace{*this, std::move(name)}; }
  /// Creates a keyspace, or changes its replicas or protocol. Errors: too_few_nodes, keyspace_exists; bad_config without
  /// `local_options::keyspaces`.
  void create_keyspace(const keyspace_spec& settings, answer done);
  /// Raises its number of shards to `shards`, which must be the present one times a power of two. `done` is called when the
  /// new shards serve, or with the reason for a refusal.
  void split_keyspace(const std::string& name, std::uint32_t shards, answer done);
  /// `done` is called when all its shards have ended.
  void drop_keyspace(const std::string& name, answer done);

  /// Stops a node's actors; what it had not made durable is lost, as far as `keep` says (of unsynced
  /// commits).
  void crash(node_id node, std::size_t keep = 0);
  /// Starts a crashed node again on its disk.
  void restart(node_id node);
  /// The node runs this machine from its next start on, and so do nodes that are added later. It stands for another release
  /// of the program. \pre it has the name of the spec's machine
  void set_program(node_id node, machine_factory make_machine);
  /// The same with the program's ID; see local_options::program.
  void set_program(node_id node, machine_factory make_machine, std::uint64_t id);
  /// The node's last crash was a clean stop: it loses nothing, and replays nothing. \pre it is down
  void mark_stopped_cleanly(node_id node);
  /// Like `set_program`, for its pools. \pre `pools_of_spec` accepts them
  void set_pools(node_id node, std::shared_ptr<const std::vector<pool_definition>> pools);
  /// Null while the node is down.
  [[nodiscard]] std::shared_ptr<node_host> host_of(node_id node) const;
  /// A new node of this name, on an empty disk: it follows the log, and is a member as soon as it has caught up. `done` of this and
  /// the next ones is called once, when the cluster has changed (ok), or with the reason why it has not; see docs/operations/membership.md.
  void add(const std::string& name, answer done);
  /// A new node that never votes in group 0. It holds shards like any other. An empty `zone` means the node's name.
  void add_observer(const std::string& name, answer done, const std::string& zone = {});
  /// The member of this name has lost its disk and gets an empty one.
  void replace(const std::string& name, answer done);
  /// Moves the node's shard replicas away, then removes it. Its node goes on, serves nobody, and may be crashed when `done` says ok.
  void remove(const std::string& name, answer done);
  void change_protocol(const std::string& name, std::map<std::string, std::string> options, answer done);
  /// The node that has this name now, under its newest number.
  [[nodiscard]] std::optional<node_id> find(const std::string& name) const;

  /// Cuts a node off, or connects it again.
  void cut_off(node_id node, bool off);
  /// Separates these nodes from the others, replacing any earlier partition. An empty list ends it.
  void partition(const std::vector<node_id>& side);

  /// The actor that serves clients at this node, or null while the node is down.
  [[nodiscard]] caf::strong_actor_ptr client_service_of(node_id node) const;

  /// Another balancing policy from now on, for what is submitted at this node. Fails while there is no
  /// cluster.
  [[nodiscard]] status change_policy(node_id node, balancers::chosen_policy chosen);

  [[nodiscard]] std::vector<node_id> nodes() const;
  [[nodiscard]] status_board::contents figures(node_id node) const;
  /// A node's view of the shard map, and its own replicas.
  [[nodiscard]] shard_board::contents shard_figures(node_id node) const;
  /// A node's state: of its machine, its sessions, and how far it is. \pre nothing runs meanwhile: under the
  /// deterministic coordinator only.
  [[nodiscard]] const store& state(node_id node) const;
  /// The same for its replica of a shard. Null if it has none.
  [[nodiscard]] std::shared_ptr<const store> shard_state(node_id node, group_id shard) const;

private:
  struct site;

  /// \pre there is such a node
  [[nodiscard]] site& at(node_id node) const;
  [[nodiscard]] std::vector<std::shared_ptr<site>> all() const;
  /// Hands the wish to a member that runs.
  using changed = std::function<void(client_reply, const wire::Epoch& record)>;
  void ask_for(cluster_wish wish, changed done);
  void enter(const node_spec& node, cluster_wish::kind as, answer done);
  /// Drains the node that `wish` names, and removes it.
  void drain_and_remove(const cluster_wish& wish, int attempts, answer done);
  /// Hands the request to the planner of a member that runs.
  void administer(keyspace_admin request, answer done);
  /// Gives a disk that the cluster has admitted what its node begins with. \returns its number
  [[nodiscard]] std::optional<node_id> welcome(site& newcomer, const wire::Epoch& record);
  void start(site& s);
  void update_link(site& s, site& other) const;
  void connect(site& from, const role_address& role, const caf::strong_actor_ptr& handle);

  caf::actor_system& system_;
  cluster_spec spec_;
  local_options options_;
  mutable std::shared_mutex mutex_;
  std::map<node_id, std::shared_ptr<site>> sites_;  ///< guarded by `mutex_`
  /// The spec's keyspaces, until they are dropped. Guarded by `mutex_`.
  std::set<std::string, std::less<>> configured_keyspaces_;
  std::uint64_t disks_ = 0;                                           ///< guarded by `mutex_`
  machine_factory newest_program_;                                    ///< guarded by `mutex_`
  std::shared_ptr<const std::vector<pool_definition>> newest_pools_;  ///< likewise
  std::uint64_t newest_program_id_ = 0;                               ///< likewise
};

}  // namespace quorate
