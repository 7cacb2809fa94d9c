// SPDX-License-Identifier: BSD-3-Clause
// The one list of expected failures.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Expected failures. The names are what clients see as "error" in an answer.
enum class errc : std::uint8_t {
  ok = 0,
  no_quorum,        ///< certainly not ordered, and never will be
  unknown_outcome,  ///< may or may not have been ordered
  session_expired,  ///< the command's session is unknown or its window has passed it: never executed
  overloaded,       ///< a limit of this node is reached: never ordered
  too_large,        ///< above a named limit
  invalid_command,  ///< the state machine cannot read the command or query
  not_founded,      ///< this node has no cluster yet: never ordered
  moved,            ///< this node is no member any more: never executed
  bad_config,       ///< the spec or the command line is wrong
  io_failed,        ///< the disk did not do what it was asked
  corrupt,          ///< what the disk gave back is not what was written
  in_use,           ///< a port or directory belongs to somebody else
  shutting_down,    ///< this node is stopping: never ordered
  disk_full,        ///< too few members have room for it on their disks: never ordered
  state_differs,    ///< this node's state is not a majority's, so it serves nobody: never ordered by it
  // Why the cluster is not changed:
  epoch_changed,     ///< the change was made for another epoch
  not_caught_up,     ///< a node to be added is too far behind
  no_majority,       ///< too few of the new members answer
  not_following,     ///< a node to be added has not asked to join
  name_in_use,       ///< by another disk
  address_in_use,    ///< by another node
  bad_members,       ///< none, too many, or one twice
  unknown_protocol,  ///< or options that it does not take
  not_spoken,        ///< by the program of some member
  no_such_node,
  // What the machines that come with it answer:
  compacted,             ///< what is asked for lies before the history that is kept
  future_revision,       ///< what is asked for has not happened yet
  precondition_failed,   ///< the state is not what the command was meant for: nothing was changed
  idempotency_mismatch,  ///< this key has come with another command
  no_such_lease,
  lease_exists,
  taken_back,  ///< by the node, where its client wanted it back: no copy that it had will ever be executed
  // Users and what they may do (runtime/access/rules.hpp):
  forbidden,   ///< who asks may not do that: it was not executed
  last_admin,  ///< nobody would be left who may change it back
  no_such_user,
  no_such_role,
  no_such_token,
  // Keyspaces (docs/operations/sharding.md):
  cross_shard,       ///< the request needs more than one routing key or shard: not executed
  no_such_keyspace,  ///< it does not exist, or has been dropped: not executed
  keyspace_exists,   ///< with another number of shards or another machine
  too_few_nodes,     ///< for the keyspace's replicas
  // Pools (docs/guides/pools.md):
  no_instance,  ///< none was reachable by the deadline: not executed
  cancelled,    ///< by its caller, before it had started: not executed
  // From feature level 10 on:
  idempotency_expired,  ///< a client's own key is older than the group's memory: this copy was not executed
  out_of_order,         ///< the command before it has not been executed; the edge submits both again
};

[[nodiscard]] std::string_view to_string(errc code);

/// Whether a node has refused a query or a stream because of its own state, so that another node may answer.
[[nodiscard]] constexpr bool may_query_elsewhere(errc code) {
  return code == errc::no_quorum || code == errc::overloaded || code == errc::not_founded ||
         code == errc::moved || code == errc::shutting_down || code == errc::state_differs;
}

/// The same for a command, which this node will never order. Only commands need disk space.
[[nodiscard]] constexpr bool may_submit_elsewhere(errc code) {
  return may_query_elsewhere(code) || code == errc::disk_full;
}

/// What went wrong: a code, and one sentence for a person.
struct [[nodiscard]] failure {
  errc code = errc::ok;
  std::string message;
};

/// Nothing when all went well.
using status = std::optional<failure>;

}  // namespace quorate
