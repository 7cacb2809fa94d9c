// SPDX-License-Identifier: BSD-3-Clause
// Nodes in one thread, whose work is counted.
#pragma once

#include "actors/state_machine.hpp"
#include "actors/traffic.hpp"
#include "runtime/framework/pools/instances/pool_definition.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "tests/cost/counts.hpp"

#include <memory>
#include <vector>

namespace quorate::testing::cost {

/// Runs the real roles and shells. Unlike in a `local_cluster`, each node has a deterministic actor system of its own, so every step
/// belongs to one node. The nodes take turns, and each runs until its mailboxes are empty.
/// Invariant: time passes in steps of a millisecond, and only while all nodes are idle.
class counted_cluster {
public:
  counted_cluster(const cluster_spec& spec, const machine_factory& make_machine, shared_pools pools = {});
  ~counted_cluster();
  counted_cluster(const counted_cluster&) = delete;
  counted_cluster& operator=(const counted_cluster&) = delete;

  void run_for(std::chrono::milliseconds time);
  /// Hands the requests to the first node together, and returns their replies after one step of time, or as many as they need.
  [[nodiscard]] std::vector<client_reply> submit(std::vector<client_request> requests);
  /// Opens a stream at the first node, as a client port does.
  void subscribe(feed_subscribe request);
  /// Waits for the stream's next rows, returns them, and gives credit for them. Returns none after `timeout`.
  [[nodiscard]] std::vector<feed_row> await_rows(std::chrono::milliseconds timeout);
  /// Returns each node's work since the last call.
  [[nodiscard]] std::vector<counts> take_counts();
  /// For mutants: sends the second node's replica a message from the first node, which it ignores.
  void send_needless_message();

private:
  struct member;

  void start(member& node, const cluster_spec& spec, const machine_factory& make_machine);
  void run_until_idle();

  shared_pools pools_;
  std::vector<std::unique_ptr<member>> members_;
  std::vector<client_reply> replies_;
  token stream_{};
  std::vector<feed_row> rows_;
  std::uint64_t requests_ = 0;
};

}  // namespace quorate::testing::cost
