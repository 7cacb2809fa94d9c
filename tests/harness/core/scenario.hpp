// SPDX-License-Identifier: BSD-3-Clause
// Everything that one simulated run depends on.
#pragma once

#include "actors/role_limits.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/messages/edge_limits.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/replica/replica_log.hpp"
#include "runtime/replica/sessions.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "tests/harness/core/network_model.hpp"

#include <map>
#include <string>

namespace quorate::testing {

enum class fault_kind : std::uint8_t {
  crash,       ///< the node's process dies, and starts again at the end
  cut_off,     ///< nothing gets in or out
  deaf,        ///< nothing gets in
  mute,        ///< nothing gets out
  split,       ///< the listed nodes hear one another and nobody else
  flapping,    ///< cut off and back, over and over
  freeze,      ///< does nothing, then everything
  slow,        ///< local work, disk and network take `amount` times as long
  clock,       ///< the clock jumps ahead by `amount` milliseconds
  slow_disk,   ///< each sync takes `amount` milliseconds longer
  bad_disk,    ///< the next write to the journal fails
  wipe,        ///< crashes, and comes back with an empty disk
  full_disk,   ///< writes to the journal fail until space returns, and until then the node cannot start
  blackout,    ///< crashes, and `amount` percent of what was not synced survive
  clock_back,  ///< the clock jumps back by `amount` milliseconds
  flood,       ///< the client asks for `amount` writes in one message
  one_way,     ///< the second node does not hear the first
  slow_link,  ///< between the two nodes, or the one and all others, messages take `amount` milliseconds longer
  /// The node's disk is below its reserve: it still works, but calls itself full. With an `amount`, that happens once its
  /// shards have so many bytes, and the fault may outlast the others.
  low_disk,
  set_members,   ///< an operator wants these nodes to be the members, whoever of them is there
  replace_node,  ///< an operator has another disk take the node's place
  set_protocol,  ///< an operator wants another protocol: the one of number `amount`, in the registry's order
  stop,          ///< the node is told to stop, and does `amount` milliseconds later
  force_epoch,   ///< all disks but one are lost, and an operator has the cluster go on with that one
  // For runs with keyspaces:
  join,          ///< the node starts now instead of at the beginning
  kill,          ///< the node crashes and never returns; ignored if a group might be left without a majority
  remove_node,   ///< an operator drains the node, removes it and shuts it down
  set_replicas,  ///< an operator gives `keyspace` `amount` replicas
  set_shard_protocol,  ///< the same with the protocol of number `amount`
  drop_keyspace,       ///< an operator drops `keyspace`, and creates it again after `lasts` unless that is 0
  upgrade,  ///< the nodes restart with the current program, `lasts` apart, and an operator raises the feature level
  /// An operator backs up `keyspace`, which must not be of `append_log`. From `lasts` later until the faults end,
  /// each of its shards that has no majority is restored through the node.
  restore_keyspace,
  // For wide-area runs:
  reroute,       ///< messages from the first node to the second travel `amount` milliseconds, until healing
  clock_stands,  ///< the node's clock stands still, while its timers keep firing
  // For replicated actors:
  calendar_ahead,   ///< the node's calendar clock is `amount` milliseconds ahead
  calendar_behind,  ///< or behind
  // For slow members and overload:
  slow_executor,  ///< each command takes `amount` milliseconds longer to execute
  hung_disk,      ///< no sync, flush or read of the journal ends, and the node cannot start
  overload,       ///< the node's clients send `amount` more writes a second, without waiting for responses
  // For splits:
  split_keyspace,  ///< an operator asks for `amount` shards in `keyspace`, and does not wait for them
  cancel_split,    ///< an operator gives up the doublings of `keyspace` that are not yet ordered
};

[[nodiscard]] std::string_view to_string(fault_kind kind);

/// Something that goes wrong, from `at` on, for a while.
struct fault {
  time_point at{};
  duration lasts{};
  fault_kind kind = fault_kind::crash;
  std::vector<node_id> nodes;
  std::uint64_t amount = 0;
  std::string keyspace = {};
};

[[nodiscard]] std::string text(const fault& f);

/// What each client does.
struct client_plan {
  std::uint64_t operations_max = 30;  ///< per client, while faults go on
  std::uint64_t burst = 1;            ///< of them asked in one message
  std::uint64_t window = 2;           ///< operations at the same time
  std::uint64_t flood_bytes = 16;     ///< of a value of a flood
  duration think_max = std::chrono::milliseconds(50);
  duration timeout_min = std::chrono::milliseconds(50);
  duration timeout_max = std::chrono::milliseconds(2000);
  double reads = 20;        ///< percent
  double local_reads = 10;  ///< percent
  std::uint64_t value_bytes_max = 64;
};

/// The settings of a run with keyspaces. The first four are those of `shard_settings`.
struct shard_plan {
  duration sleep_after = std::chrono::seconds(2);
  duration rules_valid_for = std::chrono::seconds(10);
  duration give_up_after = std::chrono::seconds(30);
  std::uint64_t move_bytes = std::uint64_t{64} << 20;
  std::uint64_t zones = 0;    ///< the nodes are spread over this many; 0: each node is its own zone
  std::uint64_t routers = 0;  ///< this many of the last nodes hold no shards
  double group_0_calls = 10;  ///< percent of the clients' calls
  /// Percent of a replica's creations and erasures after which its node crashes within milliseconds.
  double crashes_in_moves = 0;
  duration map_delay_max{};  ///< a tenth of group 0's changes reach a node's reconciler up to this much later
  duration idle_for =
      std::chrono::milliseconds(300);  ///< at the end, all shards must be silent for this long
  std::uint64_t n1_replicas_max = 0;   ///< 0: no lower limit than the other nodes have
  /// Replaces the product's 70 s. It must exceed the clients' timeouts.
  duration keep_parents_for = std::chrono::seconds(4);
};

/// Everything that one simulated run depends on, beside the code. Nothing in it is random any more except
/// `seed`, from which single choices (this message's delay) are drawn during the run.
struct scenario {
  std::uint64_t seed = 0;
  std::size_t members = 3;
  std::size_t spares = 0;     ///< further nodes, which belong to nothing until an operator adds them
  std::size_t observers = 0;  ///< and such that follow by themselves, without a vote
  duration faults_for{};      ///< from then on everything works, and all but the wiped nodes are up
  duration settle = std::chrono::seconds(3);         ///< after that, how long until commands must be answered
  duration answer_within = std::chrono::seconds(5);  ///< how long a command may take then
  duration converge_within = std::chrono::seconds(10);  ///< until all replicas must be equal
  network_conditions network;
  duration sync_min = std::chrono::microseconds(100);  ///< one sync of the journal
  duration sync_max = std::chrono::milliseconds(2);
  /// How long sync, and a read of the log, take for one KiB of the disk. It stays so after the faults have ended.
  duration read_per_kib{};
  /// If not 0, batches are executed beside the replica, as in a process, and some take up to this long.
  duration execution_max{};
  duration local_max = std::chrono::microseconds(20);  ///< a message to a role of the same node takes so long
  double clock_drift = 0;                              ///< percent, at most, to either side
  client_plan clients;
  std::string machine = "append_log";  ///< a built-in one that there is a workload for
  std::string balancer = "local";      ///< a registered policy, with its default options
  std::string sync = "push-pull";      ///< a registered strategy
  std::uint64_t subscribers = 0;       ///< that follow the machine as an event stream
  std::uint64_t users =
      0;  ///< that clients are, while an operator lets them write and forbids it; 0: nobody is judged
  node_timings timings;
  log_limits log;
  edge_limits edge;
  session_limits sessions;
  role_limits memory;                          ///< of the roles, where they are not to have their own
  std::map<std::string, std::string> options;  ///< of the protocol
  std::vector<fault> faults;                   ///< in the order of their times
  /// Created as a spec's are, with at most as many replicas as nodes. Each runs the workload's machine or a built-in one.
  std::vector<keyspace_spec> keyspaces;
  shard_plan shards;
  std::uint64_t level = level_newest;  ///< the newest feature level of the nodes' program, until an `upgrade`
  /// Nodes take a built-in machine for a user's, whose replays they check more strictly. Half of the seeds have it.
  bool as_user_code = true;
  /// How long a group's executor takes for each command, which limits the group's capacity.
  duration command_cost{};
  /// Probes all nodes while the faults last, and adds the checks `readiness` and `queues`.
  bool checks_service = false;
  std::uint64_t backlog_bytes_max = 0;  ///< of each node's `journal_backlog`; 0: unlimited

  /// The number of members that a seed stands for where nobody fixes it: 1 to 7, and 3 most often.
  [[nodiscard]] static std::size_t members_of(std::uint64_t seed);

  /// The scenario of this seed, and always the same: which kinds of faults, how many and how hard are drawn
  /// too, so that some seeds have one fault only and others all of them (swarm testing). So are the options
  /// of the protocol, where it is named and known.
  [[nodiscard]] static scenario from_seed(std::uint64_t seed, std::size_t members,
                                          std::string_view protocol = {});
  /// The same with `members_of(seed)`.
  [[nodiscard]] static scenario from_seed(std::uint64_t seed, std::string_view protocol = {}) {
    return from_seed(seed, members_of(seed), protocol);
  }
};

/// What a right calendar clock shows when a run begins, since 1970.
inline constexpr duration simulated_calendar_start = std::chrono::days{50 * 365};

/// Options of this protocol, drawn from their ranges; none for those that have none.
[[nodiscard]] std::map<std::string, std::string> draw_options(std::string_view protocol, prng& random);

/// Most often sets the limit to something from `least` to `most`, and rather often to the least.
void draw_limit(role_limits& out, std::string_view name, std::uint64_t least, std::uint64_t most,
                prng& random);

/// Tiny limits of the roles that every node has, and of this protocol's: each is drawn for itself, and some
/// are left as they are.
[[nodiscard]] role_limits draw_limits(std::string_view protocol, prng& random);
/// A state of the largest values in tiny parts would take longer than a run: a value has few parts.
void fit_parts(scenario& s);
/// Extends the final deadlines by the time that state copies need under tiny limits.
void allow_for_state_copies(scenario& s, duration round_trip);

/// Makes all disks so slow that one pass over a state can outlast the timeouts of sync, and lets members fall behind the log.
/// It has a random stream of its own, so the rest of the seed's scenario stays as it is.
void draw_slow_reads(scenario& s);

/// Adds an operator who changes members and protocol while all else goes on, and spare nodes for it.
void draw_changes(scenario& s, std::size_t protocols);

/// Adds non-voting nodes that join and leave, and an operator who changes and drops keyspaces. The existing faults are spread
/// over all nodes. If `s` has no keyspaces, it gets one or two of the built-in machines.
void draw_shard_changes(scenario& s);

/// A cheaper scenario of that kind: three members, one or two further nodes and at most two shards, with
/// about 1.5 s of faults during which the replicas are resized or a dead node is removed.
[[nodiscard]] scenario short_shard_scenario(std::uint64_t seed, std::string_view protocol);

/// Adds an operator who splits the keyspaces and may cancel that. It has a random stream of its own. \pre `s` has keyspaces
void draw_splits(scenario& s);

[[nodiscard]] bool has_splits(const scenario& s);

/// Several lines.
[[nodiscard]] std::string text(const scenario& s);

}  // namespace quorate::testing
