// SPDX-License-Identifier: BSD-3-Clause
// A node's configuration for keyspaces.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/shards/shards.pb.h"

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace quorate {

/// For tests: whether a shard, whose epoch is `current`, may take the step to the plan in its row now.
using plan_gate = std::function<bool(const shards::Shard& row, const wire::Epoch& current)>;

struct shard_settings {
  /// The machines that this program can run in a keyspace, by name.
  std::map<std::string, machine_factory, std::less<>> machines;
  std::string zone;  ///< empty: the node's name
  bool holds_shards = true;
  /// The keyspaces of the configuration file. Each is created once there are enough nodes, unless its name was ever used.
  std::vector<shards::Keyspace> keyspaces = {};
  std::uint64_t move_bytes = std::uint64_t{64} << 20;  ///< copied into this node per second
  /// With access control, requests are admitted only this long after the start of the last successful barrier in group 0.
  duration rules_valid_for = std::chrono::seconds{10};
  duration sleep_after = std::chrono::seconds{2};     ///< without work
  duration give_up_after = std::chrono::seconds{30};  ///< a move whose destination is unheard
  duration removal_delay{};  ///< for which a drained node fails its readiness probe before it is removed
  plan_gate may_follow_plan = {};
  /// A keyspace with `auto_shards` splits when it has needed more shards for this long,
  duration split_after = std::chrono::minutes{10};
  duration split_interval = std::chrono::hours{1};  ///< and has not doubled for this long
  /// A succeeded parent answers repeated requests for at least this long, which must cover the longest life of a call.
  duration keep_parents_for = std::chrono::seconds{70};
};

}  // namespace quorate
