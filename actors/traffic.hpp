// SPDX-License-Identifier: BSD-3-Clause
// The messages on a client's way in and out (docs/internals/architecture.md). They stay inside a node, except where said.
#pragma once

#include "actors/command.hpp"
#include "actors/message.hpp"
#include "actors/outbox.hpp"

#include <memory>

namespace quorate {

class store_view;

// --- gateway <-> edge ----------------------------------------------------------------------------

/// One of a node's client edges: each gateway has an id of its own.
using edge_id = strong<struct edge_id_tag>;

/// A gateway's name for a request: the upper byte names the gateway, so that a node can have several.
/// \pre edge < 256, number < 2^56
[[nodiscard]] constexpr token request_token(edge_id edge, std::uint64_t number) {
  return token{edge.value << 56 | number};
}
[[nodiscard]] constexpr edge_id edge_of(token request) {
  return edge_id{request.value >> 56};
}

enum class request_kind : std::uint8_t {
  write,       ///< a command for the state machine
  read,        ///< a query that sees everything acknowledged before it
  read_local,  ///< a query on whatever this node has applied
};

/// Which part of a keyspace a request is for.
struct shard_selector {
  enum class scope : std::uint8_t {
    key,    ///< the shard of the request's routing key
    shard,  ///< all of `shard`
    every,  ///< a read of every shard; the reply's body holds their responses (runtime/shards/shard_scope.hpp)
  };
  std::string keyspace = {};  ///< empty: group 0
  scope part = scope::key;
  std::uint32_t shard = 0;
  std::string machine = {};  ///< that the body was encoded for; empty: any
  /// The keyspace's number of shards, to which `shard` refers. 0: not stated, which a keyspace that has been split refuses.
  std::uint32_t shards = 0;
  /// With `every`: the responses will be merged, so during a split one parent may respond instead of its two children.
  /// Otherwise the read waits for the children.
  bool merged = false;
};

/// What one client asks of the cluster.
struct client_request {
  token id;  ///< the gateway's own name for it, see request_token; comes back with the answer
  request_kind kind = request_kind::write;
  std::string key;
  payload body;
  duration timeout{};
  bool wait = false;             ///< up to the deadline, even where no majority is in sight
  quorate::principal who = {};   ///< as the edge has authenticated him
  std::string idempotency = {};  ///< of a write: see command
  /// Writes of one line, which is not 0, are executed in the order in which they come. Only for group 0, from `chained_writes_level` on.
  std::uint64_t line = 0;
  bool about_users = false;  ///< not for the state machine: `body` is an access::Change or an access::Query
  bool frees_space = false;  ///< of a write: see state_machine::frees_space
  shard_selector shards = {};
  /// Not for the state machine: a write's `body` is a shards::Command, and a read returns the version of the shard map.
  bool about_keyspaces = false;
  /// Of a write: a role of this node sends it, as command_kind::node. Never set for a client's request.
  bool from_node = false;
  bool is_large = false;   ///< of a write to group 0 in etcd mode; see limits::large_command_bytes_max
  bool about_cut = false;  ///< of a write with `from_node`: `body` is a cuts::Command
  /// A write is a call of a pool, and `body` is as for a replicated actor. A read returns a pool_wire::Survey.
  bool for_pool = false;
  bool is_idempotent = false;     ///< of such a call: it may run again if its node fails
  bool cancels_on_close = false;  ///< likewise: its client cancels it by closing the connection
};

/// All requests that one turn of the gateway's event loop has.
struct client_requests {
  static constexpr std::string_view name = "client_requests";
  std::vector<client_request> list;
};

struct client_reply {
  token id;
  errc code = errc::ok;
  payload body;               ///< the state machine's answer, or one sentence where code is not ok
  payload shown = {};         ///< to a write: see machine_answer
  bool shown_before = false;  ///< to a write: there was more, which is not kept: a query can make it again
  time_point routed{};        ///< to a write: when it went to a replica
  batch_id batch{};           ///< and in which batch this node has executed it, where it was this one
  std::optional<std::uint32_t> shard = std::nullopt;  ///< that a keyspace request was routed to
};

struct client_replies {
  static constexpr std::string_view name = "client_replies";
  std::vector<client_reply> list;
};

// --- edge <-> replica ----------------------------------------------------------------------------

/// Commands of one edge on their way in (may cross nodes).
struct submission {
  static constexpr std::string_view name = "submission";
  std::vector<command> commands;
};

/// What a submission of these counts as on a link.
[[nodiscard]] std::size_t submission_bytes(const std::vector<command>& commands);

/// Results on their way back to the edge that submitted them (may cross nodes).
struct outcomes {
  static constexpr std::string_view name = "outcomes";
  std::vector<outcome> list;
  batch_id batch{};  ///< within a node: in which they were executed
};

/// replica -> edge: this node has a cluster, and the replica is there.
struct ready {
  static constexpr std::string_view name = "ready";
};

/// replica -> edge: this node's state differs from a majority's: it serves nobody. Or, without a reason: it does again.
struct quarantined {
  static constexpr std::string_view name = "quarantined";
  payload why;  ///< one sentence, for clients
};

/// Which of these commands have certainly not been ordered and never will be? replica -> proposer too.
struct withdraw {
  static constexpr std::string_view name = "withdraw";
  std::vector<command_id> ids;
  token id{};  ///< the question's name, the same in its answer
};

/// Those of the asked that have never left this node's proposer, and now never will. Always answered, even
/// with none.
struct withdrawn {
  static constexpr std::string_view name = "withdrawn";
  std::vector<command_id> ids;
  token id{};  ///< the question's name, the same in its answer
};

struct query {
  token id;
  bool linearizable = true;
  payload request;
  time_point deadline = time_point::max();  ///< afterwards nobody waits for the answer any more
  principal who = {};
  bool about_users = false;  ///< see client_request
  bool about_keyspaces = false;
};

/// Queries of one edge.
struct queries {
  static constexpr std::string_view name = "queries";
  std::vector<query> list;
};

/// The edge has answered these itself (deadline): do not run them.
struct drop_queries {
  static constexpr std::string_view name = "drop_queries";
  std::vector<token> ids;
};

struct query_result {
  token id;
  errc code = errc::ok;
  payload body;
};

/// reader -> edge.
struct query_results {
  static constexpr std::string_view name = "query_results";
  std::vector<query_result> list;
};

/// replica -> reader: run these on the view, which stands at `at`.
struct read_job {
  static constexpr std::string_view name = "read_job";
  std::shared_ptr<const store_view> view;
  log_index at;
  std::vector<query> list;
};

// --- texts, sizes, places ------------------------------------------------------------------------

#define QUORATE_LOCAL_MESSAGE(type, role)                                                                    \
  [[nodiscard]] std::string text(const type&);                                                               \
  [[nodiscard]] std::size_t wire_size(const type&);                                                          \
  template <>                                                                                                \
  inline constexpr role_kind destination_of<type> = role_kind::role;

QUORATE_LOCAL_MESSAGE(client_requests, edge)
QUORATE_LOCAL_MESSAGE(client_replies, gateway)
QUORATE_LOCAL_MESSAGE(submission, replica)
QUORATE_LOCAL_MESSAGE(outcomes, edge)
QUORATE_LOCAL_MESSAGE(ready, edge)
QUORATE_LOCAL_MESSAGE(quarantined, edge)
QUORATE_LOCAL_MESSAGE(withdraw, replica)
QUORATE_LOCAL_MESSAGE(withdrawn, edge)
QUORATE_LOCAL_MESSAGE(queries, replica)
QUORATE_LOCAL_MESSAGE(drop_queries, replica)
QUORATE_LOCAL_MESSAGE(query_results, edge)
QUORATE_LOCAL_MESSAGE(read_job, reader)

template <class Inspector>
bool inspect(Inspector& f, submission& x) {
  return f.object(x).fields(f.field("commands", x.commands));
}
template <class Inspector>
bool inspect(Inspector& f, outcomes& x) {
  return f.object(x).fields(f.field("list", x.list));
}

}  // namespace quorate
