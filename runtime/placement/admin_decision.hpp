// SPDX-License-Identifier: BSD-3-Clause
// Validates an operator's request about keyspaces, and turns it into a command for the shard map.
#pragma once

#include "runtime/placement/planner_setup.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/shard_view.hpp"

#include <variant>

namespace quorate {

struct admin_decision {
  /// Nothing if there is nothing to do.
  std::variant<std::monostate, shards::Command, failure> outcome = {};
  /// The outcome may improve by itself within this time from the start of the request, for example because a
  /// node has only just started.
  duration worth_waiting{0};
  bool uses_health = false;  ///< it depends on which nodes are unheard or full
  bool is_ordered = false;   ///< the map has the command already, so only its result is awaited
};

/// `configured`: the request creates a keyspace of the configuration file.
[[nodiscard]] admin_decision decide_admin(const keyspace_admin& request, bool configured,
                                          const shard_view& view, const planner_setup& setup);

/// Returns the keyspaces of the configuration whose names the map has never had, in the configuration's
/// order.
[[nodiscard]] std::vector<waiting_keyspace> waiting_keyspaces_in(const shard_view& view,
                                                                 const planner_setup& setup);

/// Completes `asked` from `existing`, or from the defaults if that is null, and resolves the spelling of its
/// machine and protocol. Fails with invalid_command or keyspace_exists.
[[nodiscard]] std::variant<shards::Keyspace, failure> settings_for(const shards::Keyspace& asked,
                                                                   const shards::Keyspace* existing,
                                                                   const wire::Epoch& record,
                                                                   const planner_setup& setup);

}  // namespace quorate
