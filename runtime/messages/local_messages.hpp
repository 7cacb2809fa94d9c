// SPDX-License-Identifier: BSD-3-Clause
// What the roles of a node tell the node, its pages and one another about their own state. It never leaves the process.
#pragma once

#include "actors/access.hpp"
#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/traffic.hpp"
#include "runtime/messages/admission.hpp"
#include "runtime/messages/request_report.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate {

struct program_status;

/// replica -> node: for its status page and its health.
struct replica_stats {
  static constexpr std::string_view name = "replica_stats";
  std::uint64_t next = 0;
  std::uint64_t durable = 0;
  std::uint64_t log_first = 0;
  std::uint64_t waiting = 0;
  std::uint64_t sessions = 0;
  std::uint64_t thrown = 0;       ///< commands since the start at which the state machine threw
  std::uint64_t divergences = 0;  ///< members whose states were seen to differ from this node's
  std::uint64_t state_hash = 0;
  std::string quarantine;                    ///< why this node serves nobody; empty: it does
  std::set<node_id> not_served_by;           ///< other members in quarantine
  std::map<node_id, std::uint64_t> others;   ///< their `next`
  std::shared_ptr<const wire::Epoch> epoch;  ///< the newest that it has executed
  bool member = true;                        ///< of that epoch
  std::uint64_t closed = 0;                  ///< all epochs below this one are closed
  std::vector<std::string> changes;          ///< of the cluster, under way here: a sentence each
  std::chrono::seconds stalled_for{};        ///< how long the batch `next` has been executing; 0 below 5 s
  std::uint64_t backup_ms = 0;               ///< when the last backup was completed, since 1970; 0: never
  std::uint64_t backup_bytes = 0;
  std::vector<std::string> new_disks = {};  ///< the members under whose names an empty node is waiting
  lag_status lag = {};
  /// Of the other members, by their last reports. A member that has stopped reporting falls behind too.
  std::map<node_id, lag_status> lag_of_others = {};
  /// Since its start, it has not yet reached the position that the other members first reported.
  bool catching_up = false;
  std::uint64_t backlog = 0;  ///< batches that are logged and not yet executed
  struct change_step {
    std::string node;  ///< that the change is about, if any
    std::string step;
  };
  std::vector<change_step> change_steps = {};           ///< `changes` for programs, in the same order
  std::shared_ptr<const program_status> programs = {};  ///< null until a member has announced its program
  std::vector<std::string> invited = {};  ///< removed nodes that an administrator has just asked to add
  std::uint64_t next_everywhere = 0;      ///< in group 0: every node has executed the batches below this
};
QUORATE_LOCAL_MESSAGE(replica_stats, node)

/// membership -> node: what this node believes of the others.
struct connectivity {
  static constexpr std::string_view name = "connectivity";
  struct peer {
    bool reachable = false;
    std::vector<node_id> heard_by;  ///< other nodes in sight that say that they hear it
    double phi = 0;
    duration silence{};
    disk_level disk = disk_level::roomy;                ///< as it last said
    std::shared_ptr<const wire::Figures> figures = {};  ///< as it last said; null: nothing yet
    duration figures_age{};
    duration round_trip{};  ///< 0: not measured yet
  };
  std::map<node_id, peer> peers;
  bool majority = false;                ///< this node and the reachable ones are enough to decide
  bool takes_writes = true;             ///< where there is a majority: enough of it has room on its disks
  disk_level disk = disk_level::roomy;  ///< this node's own
  std::vector<traced_batch> traced;     ///< that others have told of since the last one
  bool awaits_members = false;          ///< a member's first heartbeat is not overdue yet
};
QUORATE_LOCAL_MESSAGE(connectivity, node)

/// replica -> membership: how many commands wait here.
struct replica_load {
  static constexpr std::string_view name = "replica_load";
  std::uint64_t waiting = 0;
  bool quarantined = false;  ///< takes none at all
  lag_status lag = {};
};
QUORATE_LOCAL_MESSAGE(replica_load, membership)

/// whoever watches the disks -> membership: how much room there is on this node's.
struct disk_room {
  static constexpr std::string_view name = "disk_room";
  disk_level level = disk_level::roomy;
  std::optional<std::uint64_t> free_bytes = std::nullopt;  ///< see node_room
  std::optional<std::uint32_t> replicas_max = std::nullopt;
  std::optional<std::uint64_t> excess_bytes = std::nullopt;
  std::uint32_t cores = 0;
  bool lacks_hard_links = false;
};
QUORATE_LOCAL_MESSAGE(disk_room, membership)

/// whoever measures a node -> membership: what other nodes are to show of this one.
struct own_figures {
  static constexpr std::string_view name = "own_figures";
  wire::Figures now;
};
QUORATE_LOCAL_MESSAGE(own_figures, membership)

/// client edges -> membership: other nodes are to add to these traces what they have done.
struct traced_batches {
  static constexpr std::string_view name = "traced_batches";
  std::vector<traced_batch> list;
};
QUORATE_LOCAL_MESSAGE(traced_batches, membership)

/// founding -> node: the cluster has these members, durably, on this node. From now on this, not the spec,
/// says who the members are and which protocol they run.
struct founded {
  static constexpr std::string_view name = "founded";
  std::vector<member> members;
  node_id self;               ///< this node's number, which may be another one than it has started with
  std::vector<member> known;  ///< others that it may ask for the log: it is no member of the founding
  std::uint64_t cluster = 0;  ///< stamped on every message from now on
  std::string protocol;
  std::map<std::string, std::string> options;
  std::string machine;
  std::uint32_t level = 3;  ///< the feature level of the first epoch
};
QUORATE_LOCAL_MESSAGE(founded, node)

/// founding -> node: why this node has no cluster yet, in one sentence, for the status page.
struct not_founded {
  static constexpr std::string_view name = "not_founded";
  std::string reason;
  bool fenced = false;  ///< it had a cluster, and has stopped serving
};
QUORATE_LOCAL_MESSAGE(not_founded, node)

/// replica -> node: this is the group's newest epoch, and all before it is durable here.
struct epoch_began {
  static constexpr std::string_view name = "epoch_began";
  wire::Epoch record;
  cursor at;  ///< where this replica stands in it
};
QUORATE_LOCAL_MESSAGE(epoch_began, node)

/// replica -> node: the record of the group's newest epoch says other things than until now: who follows, or where a node can
/// be reached. The members are the same.
struct record_changed {
  static constexpr std::string_view name = "record_changed";
  wire::Epoch record;
};
QUORATE_LOCAL_MESSAGE(record_changed, node)

/// replica -> node: nobody needs the roles of these epochs any more.
struct epochs_retired {
  static constexpr std::string_view name = "epochs_retired";
  epoch_id below;
};
QUORATE_LOCAL_MESSAGE(epochs_retired, node)

/// replica -> edge: this node is no member. It takes no writes until it is `ready` again, and reads only where it follows.
struct not_a_member {
  static constexpr std::string_view name = "not_a_member";
  payload why;           ///< one sentence, for clients
  bool follows = false;  ///< the log is current here: reads can be answered
};
QUORATE_LOCAL_MESSAGE(not_a_member, edge)

/// founding -> replica: a node that belongs to no cluster has said hello.
struct newcomer {
  static constexpr std::string_view name = "newcomer";
  member node;  ///< without a number; its purpose says what it wants to be
};
QUORATE_LOCAL_MESSAGE(newcomer, replica)

/// What an operator wants of the cluster.
struct cluster_wish {
  enum class kind : std::uint8_t {
    add,       ///< `node` becomes a member
    remove,    ///< the member called `node.name` is none any more
    replace,   ///< the node that has come under that name, with another disk, takes its place
    members,   ///< exactly `names` are members
    protocol,  ///< another protocol, with these options
    level,     ///< what may stand in the log from then on, which all members' programs have to speak
    relieve,  ///< the member called `node.name` has been away for long: the standby `names[0]` takes its place
    follow,   ///< `node` follows the log and has no vote
    look_up,  ///< changes nothing: reports on the accepted change with the ID `node.name` (change_status.hpp)
    listing,  ///< executes `listing_change`
  };
  kind what = kind::add;
  member node = {};
  std::vector<std::string> names = {};
  std::string protocol = {};
  std::map<std::string, std::string> options = {};
  std::uint32_t level = 0;
  std::optional<epoch_id> expect = std::nullopt;  ///< refuse it where the cluster is in another epoch
  bool force = false;                             ///< also where too few of the new members answer
  bool drained = false;  ///< of a removal: it only completes a drain, and fails if that was cancelled
  std::string listing_change = {};  ///< a serialized wire::Change; see runtime/members/listings.hpp
  bool automatic = false;  ///< of a replacement: no operator has asked for it; see cluster.replace_empty
  friend bool operator==(const cluster_wish&, const cluster_wish&) = default;
};

struct change_request {
  token id;  ///< the gateway's own name for it, see request_token; none: nobody waits for an answer
  cluster_wish what;
  duration timeout{};  ///< afterwards it is answered with how far it is, and goes on
  principal who = {};  ///< who has asked; nobody: a node by itself
};

/// gateway -> replica. Answered by `client_replies`: ok with a wire::Epoch and, in front of it, a line that says how far the change
/// is (change_desk.hpp).
struct change_requests {
  static constexpr std::string_view name = "change_requests";
  std::vector<change_request> list;
};
QUORATE_LOCAL_MESSAGE(change_requests, replica)

/// gateway -> replica: this node is about to stop. Answered by `client_replies` once nobody has to wait for it when it is gone.
struct node_stops {
  static constexpr std::string_view name = "node_stops";
  token id;  ///< the gateway's own name for it, see request_token
};
QUORATE_LOCAL_MESSAGE(node_stops, replica)

/// What is free on a node's disks, and what is to stay free; bytes.
struct disk_stats {
  std::uint64_t free = 0;
  std::uint64_t total = 0;
  std::uint64_t reserve = 0;
};

/// Whether a node is healthy, for whoever asks its client edges.
struct health_state {
  bool ok = false;
  std::string reason;          ///< one sentence where not ok
  errc why = errc::no_quorum;  ///< where not ok
  bool provisional = false;    ///< with no_quorum: the node has just started, and may well have a majority
};

/// What a gateway is doing.
struct http_stats {
  std::uint64_t connections = 0;  ///< open now
  std::uint64_t in_flight = 0;    ///< requests that the backend has not answered yet
  std::uint64_t requests = 0;     ///< read since the start
  std::uint64_t refused = 0;      ///< requests and connections that a limit has refused since the start
};

}  // namespace quorate
