// SPDX-License-Identifier: BSD-3-Clause
// A simulated cluster: nodes, network and clients.
#pragma once

#include "tests/harness/sim/client.hpp"
#include "tests/harness/sim/keyspace_backup.hpp"
#include "tests/harness/sim/keyspace_load.hpp"
#include "tests/harness/sim/keyspace_operator.hpp"
#include "tests/harness/sim/sim_node.hpp"
#include "tests/harness/sim/simulator.hpp"
#include "tests/harness/sim/subscriber.hpp"

namespace quorate::testing {

/// Nodes, network and clients of one run, and the faults that hit them.
class cluster : public sim_cluster {
public:
  /// `load` is set if the scenario has keyspaces.
  cluster(sim_context& around, const protocol& ordering, const options& how, workload& work,
          keyspace_load* load = nullptr);

  /// Starts all nodes and clients, and lets the scenario's faults happen.
  void begin();
  /// Everything works from now on, all nodes are up but those that have lost their disks; clients ask no
  /// more.
  void heal();

  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] const sim_node& node(std::size_t i) const { return *nodes_[i]; }
  [[nodiscard]] sim_node& node(std::size_t i) { return *nodes_[i]; }
  [[nodiscard]] bool healed() const { return healed_; }
  /// Sends a request that is no part of the history. `done` is not called if the node is down or crashes.
  void request(std::size_t i, client_request wanted, std::function<void(const client_reply&)> done);
  [[nodiscard]] client& client_of(std::size_t i) { return *clients_[i]; }
  [[nodiscard]] history& operations() { return operations_; }
  /// Whether a node belongs to the newest epoch that anybody has executed, and runs on the disk that has the seat.
  [[nodiscard]] bool serves(std::size_t i) const;
  [[nodiscard]] bool members_equal() const;
  /// What a change has left undone: who follows and is behind, or has roles of an epoch that is over; empty: nothing.
  [[nodiscard]] std::string unsettled() const;
  /// ": the machine's key … is …", where two members that stand at the same index have different states.
  [[nodiscard]] std::string difference() const;
  /// One line for each node, and one for the store of each of its shard replicas.
  [[nodiscard]] std::string describe_replicas() const;
  [[nodiscard]] run_outcome outcome() const;
  [[nodiscard]] const std::vector<std::unique_ptr<subscriber>>& subscribers() const { return subscribers_; }
  /// See keyspace_operator::unfinished.
  [[nodiscard]] std::string unfinished_task() const { return operator_ ? operator_->unfinished() : ""; }
  /// How many messages the shards' roles have sent to other nodes.
  [[nodiscard]] std::uint64_t shard_messages() const { return shard_messages_; }

  void transmit(const origin& from, node_id to, const role_address& role, const box& message) override;
  void to_client(node_id at, const box& message) override;
  void stopped(node_id node) override;
  void learn(const wire::Epoch& record) override;
  void may_change(const wire::Change& change) override;
  void replicas_change(node_id node) override;

private:
  /// By its place in the scenario, which stays the same whatever number it has in the cluster.
  [[nodiscard]] sim_node& node_of(node_id place) { return *nodes_[place.value - 1]; }
  /// Of the node that has this number now, or of the disk that has been given it.
  [[nodiscard]] std::optional<node_id> place_of(node_id number) const;
  /// As the edge of the node there would know him by now.
  [[nodiscard]] principal recognize(node_id place, const std::string& user) const;
  [[nodiscard]] machine_factory machines_at(node_id place, const workload& work, watchers& checks,
                                            const options& how);
  void change_a_user();
  void ask_for_change(const fault& f);
  void go_on_by_force(const fault& f);
  void strike(const fault& f);
  void strike_node(const fault& f, node_id place, sim_node& n);
  void isolate(const std::vector<node_id>& inside, bool in, bool out, duration lasts);
  void flap(node_id n, time_point until);
  void overload(node_id place, const fault& f);
  void strike_links(const fault& f);
  void restart_after(sim_node& n, duration wait);
  void during(duration lasts, std::function<void()> end);
  [[nodiscard]] bool may_wipe(const sim_node& n) const;
  /// Sends the request to a member if possible. Returns false if no node listens.
  bool ask_any(const change_request& request);

  // In cluster_shards.cpp:
  void set_up_shards(node_setup& setup, node_id place, const options& how);
  void begin_shards();
  /// Returns false for the kinds of fault that are not about keyspaces.
  bool strike_shards(const fault& f);
  /// Whether all shards keep a majority if this node is lost, whatever the operator is going to do.
  [[nodiscard]] bool shards_may_lose(node_id place) const;
  void join(node_id place);
  void shut_down(node_id place);
  bool ask_planner(keyspace_admin request);
  void restore_until_healed(const keyspace_backup& backup, node_id place);

  sim_context& around_;
  network_model network_;
  prng prng_;
  history operations_;
  std::vector<std::unique_ptr<sim_node>> nodes_;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<std::unique_ptr<subscriber>> subscribers_;
  bool healed_ = false;
  wire::Epoch newest_;                       ///< that any replica has executed
  std::map<node_id, disk_id> numbered_;      ///< by the log
  std::vector<std::vector<node_id>> asked_;  ///< sets of members that an operator has wanted, as places
  std::vector<wire::Epoch> possible_;        ///< epochs that changes on their way may begin; members only
  std::uint64_t wishes_ = 0;
  std::map<token, std::function<void(const client_reply&)>> requests_;
  std::map<node_id, shared_rules> rules_;  ///< by place, as its replica has last told them
  keyspace_load* load_;
  std::optional<keyspace_operator> operator_;
  std::set<node_id> late_;  ///< places that have not joined yet
  bool node_lost_ = false;
  std::uint64_t shard_messages_ = 0;
};

}  // namespace quorate::testing
