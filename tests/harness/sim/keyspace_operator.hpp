// SPDX-License-Identifier: BSD-3-Clause
// A simulated operator who changes keyspaces and removes nodes.
#pragma once

#include "runtime/messages/local_messages.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "tests/harness/core/sim_context.hpp"

#include <map>

namespace quorate::testing {

/// The keyspace as a spec or an operator requests it: with no more replicas than there are nodes for them.
[[nodiscard]] shards::Keyspace requested_keyspace(const keyspace_spec& wanted, const scenario& plan);

/// Carries out the faults that are an operator's requests. It repeats each request, at any node, until the response is final,
/// also after the other faults have ended.
class keyspace_operator {
public:
  /// Each function but the last returns false if no node listens.
  struct connections {
    std::function<bool(keyspace_admin)> to_planner;
    std::function<bool(change_request)> to_member;
    std::function<void(node_id place)> shut_down;
  };
  keyspace_operator(sim_context& around, connections to) : around_(around), to_(std::move(to)) {}

  void begin(const fault& f);
  /// Ignores the responses to others' requests.
  void on(const client_reply& reply);
  /// Describes a task that has not ended; empty if there is none.
  [[nodiscard]] std::string unfinished() const;

private:
  enum class step : std::uint8_t { change, split, drop, create, drain, remove, raise_level };
  struct task {
    fault cause;
    step next = step::change;
    token awaited = {};
    std::string last_response = "none";
  };

  void send(std::uint64_t number);
  void send_after(duration wait, std::uint64_t number);
  [[nodiscard]] keyspace_admin admin_request(const task& one) const;
  /// Takes a final response. Returns whether the task has another step.
  [[nodiscard]] bool advance(task& one, errc code);

  sim_context& around_;
  connections to_;
  std::map<std::uint64_t, task> tasks_;
  std::uint64_t numbers_ = 0;  ///< of tasks and requests
};

}  // namespace quorate::testing
