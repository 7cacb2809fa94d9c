// SPDX-License-Identifier: BSD-3-Clause
// A simulated cluster of up to a thousand whole nodes.
#pragma once

#include "tests/harness/sim/client.hpp"
#include "tests/harness/sim/keyspace_load.hpp"
#include "tests/harness/sim/sim_node.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace quorate::testing {

/// Three voting members and `size - 3` non-voting nodes, with IDs from 1, on a network that loses nothing.
/// The first message between two nodes waits for a connection. The checks of all shards run, but not those of
/// group 0.
///
/// Every node executes every admission, and each copies the record, so admitting the nodes would take cubic
/// time. They start with a record that lists them all instead.
class large_cluster : public sim_cluster {
public:
  static constexpr std::uint32_t members = 3;

  /// What a node has sent and received since `reset_traffic`.
  struct traffic {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::size_t heartbeat_bytes_max = 0;
    std::set<node_id> peers;
  };

  large_cluster(std::uint32_t size, const protocol& ordering);

  /// Starts all nodes, and then requests the keyspace "k", which has about one replica for each node.
  void start();
  void run_for(duration span);
  /// Returns false if that does not happen within 30 s, or a check fails.
  [[nodiscard]] bool run_until(const std::function<bool()>& reached);
  /// Sends a request for the keyspace to a node. Returns its number in `operations`.
  std::uint64_t request(node_id at, request_kind kind, std::string key, std::string body);
  void kill(node_id node) { nodes_[node.value - 1]->switch_off(); }
  void reset_traffic() { traffic_.assign(nodes_.size(), {}); }

  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(nodes_.size()); }
  [[nodiscard]] const shard_map& map() const { return *shards_.map(); }
  [[nodiscard]] const history& operations() const { return operations_; }
  [[nodiscard]] const traffic& traffic_of(node_id node) const { return traffic_[node.value - 1]; }
  /// Whether the keyspace exists, no shard is moving, and all replicas on live nodes sleep.
  [[nodiscard]] bool is_idle() const;
  /// Empty unless a check has failed.
  [[nodiscard]] const std::string& violation() const { return result_.why(); }

  void transmit(const origin& from, node_id to, const role_address& role, const box& message) override;
  void to_client(node_id at, const box& message) override;
  void stopped(node_id node) override { clients_[node.value - 1]->disconnected(); }

private:
  void add_node(node_setup setup, node_id id);
  [[nodiscard]] wire::Epoch record_of_all(const protocol& ordering) const;

  scenario plan_;
  mutations mutants_;
  event_queue events_;
  transcript log_{nullptr};
  verdict result_;
  watchers checks_;
  counters count_;
  std::unique_ptr<workload> work_;
  keyspace_load load_;
  sim_context around_;
  shard_checks shards_;
  prng prng_{1};
  history operations_;
  std::string record_;  ///< serialized
  std::vector<std::unique_ptr<sim_node>> nodes_;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<traffic> traffic_;
  std::map<std::pair<node_id, node_id>, time_point> connected_at_;  ///< the lower ID first
};

}  // namespace quorate::testing
