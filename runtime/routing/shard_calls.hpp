// SPDX-License-Identifier: BSD-3-Clause
// The requests that a shard_router sends to the members of shards, and their responses.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/admission.hpp"
#include "runtime/messages/feed_messages.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// What a call needs from the replica that serves it.
enum class call_kind : std::uint8_t {
  growing_write,
  freeing_write,  ///< may use the second disk reserve, as the opening of a session does
  read,           ///< linearizable, or a stream
  local_read,
};

/// What a node reports about its replica of a shard.
struct shard_status {
  bool serving = true;  ///< the replica is a member and is not quarantined
  admission may = {};
  std::uint64_t version = 0;  ///< of the shard's row in the node's map

  /// Returns ok, moved, no_quorum or disk_full.
  [[nodiscard]] errc verdict(call_kind kind) const;
};

struct command_call {
  command what;  ///< its body begins with the scope (runtime/shards/shard_scope.hpp)
  bool frees_space = false;
};

struct query_call {
  token id;
  bool linearizable = true;
  payload request;  ///< begins with the scope
  principal who = {};
};

/// Controls a subscription, which the caller names with an ID that it never uses again.
struct stream_call {
  enum class step : std::uint8_t {
    begin,
    credit,
    renew,  ///< like `credit`, and asks for a part even if there are no rows
    stop,
  };
  token id;
  step what = step::begin;
  /// Bytes granted since the subscription began. It is a total, so a lost or repeated call does no harm.
  std::uint64_t credits = 0;
  // For `begin`, as in feed_subscribe:
  service_id service = 0;
  std::uint64_t from = 0;
  bool only_new = false;
  bool resumed = false;
};

/// The calls for one shard. Without any, it is a probe, which asks for the shard_status.
struct group_calls {
  group_id group;
  /// How long the caller waits for the last of them. It is a duration because a sleeping shard's clock stops.
  duration timeout{};
  std::vector<command_call> commands = {};
  std::vector<query_call> queries = {};
  std::vector<stream_call> streams = {};

  [[nodiscard]] bool is_probe() const { return commands.empty() && queries.empty() && streams.empty(); }
};

/// router -> shard_service, across nodes: all that one turn has for one node. A C++ client sends the same to
/// a client service.
struct shard_calls {
  static constexpr std::string_view name = "shard_calls";
  std::uint64_t caller = 0;  ///< the boot of a node's router, or a client's number
  std::vector<group_calls> list = {};
  bool external = false;  ///< the caller is a client of the sending node, whose router has admitted the calls
  /// Not serialized: a client in a node's process has that node pass the calls on to this one. 0: they are
  /// for its own replicas.
  node_id relay_to{};
};
QUORATE_LOCAL_MESSAGE(shard_calls, shard_service)

struct stream_part {
  /// Distinguishes the subscriptions that repeated `begin` calls may have started. 0: there is none, and
  /// `part` says why.
  std::uint64_t subscription = 0;
  std::uint64_t number = 0;  ///< counts the parts of the subscription from 0
  feed_part part;            ///< with the caller's ID
};

struct group_replies {
  group_id group;
  std::optional<shard_status> status = std::nullopt;  ///< unset if the calls did not reach the shard service
  std::vector<outcome> outcomes = {};  ///< from the log, or unknown_outcome if the replica has lost track
  /// One copy of each of these commands will never be ordered. This says nothing about other copies.
  std::vector<outcome> refusals = {};
  std::vector<query_result> answers = {};
  std::vector<stream_part> parts = {};
};

/// shard_service -> router, across nodes.
struct shard_replies {
  static constexpr std::string_view name = "shard_replies";
  std::uint64_t caller = 0;
  std::vector<group_replies> list = {};
  bool external = false;  ///< see shard_calls
  node_id relayed{};      ///< not serialized: the `relay_to` of the calls
};
QUORATE_LOCAL_MESSAGE(shard_replies, router)

/// Whether a command with this scoped body is within the size limits.
[[nodiscard]] bool fits_in_batch(std::string_view key, const payload& body, std::string_view idempotency);

/// What a row counts against a stream's credits.
[[nodiscard]] inline std::size_t credit_cost(const feed_row& row) {
  return row.bytes.size() + 16;
}

/// The routing messages that cross nodes.
using routing_wire_messages = messages<shard_calls, shard_replies>;

}  // namespace quorate
