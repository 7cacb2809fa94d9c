// SPDX-License-Identifier: BSD-3-Clause
// How a node with an empty disk gets a number in a cluster that is there already.
#pragma once

#include "actors/errors.hpp"
#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "runtime/base/sockets/byte_stream.hpp"

#include <functional>
#include <optional>
#include <string>
#include <variant>

namespace quorate {

class join_access;

/// The streams of connections to the members' HTTP ports, and how a node gets past their access control.
struct member_streams : stream_factory {
  using stream_factory::stream_factory;
  member_streams(stream_factory streams) : stream_factory(std::move(streams)) {}

  std::shared_ptr<join_access> access;  ///< null: the node has no credentials beside its certificate
};

/// Where to ask: the member whose clients are served at `at`, "host:port".
struct member_to_ask {
  std::string at;
  member_streams streams = plain_streams;  ///< as clients of that cluster speak
  std::vector<std::string> others = {};    ///< further nodes that can take the place of `at`
  std::string cluster = {};                ///< if set, `choose_member` ignores the nodes of other clusters
};

/// Asks the member whose clients are served there to have `self` added, again and again, until the cluster
/// has given this disk a number. The cluster goes on from there by itself: the node follows the log, and becomes a member when it
/// has caught up. \returns what the node has to have on its disk before it starts (founding::saved_as), or why it will never be
/// taken. Errors: shutting_down where `wait`, which is given the time between two attempts, says that it is enough.
/// `tell`: why it takes longer, each reason once. A cluster of another name than `cluster` is not asked.
[[nodiscard]] std::variant<wire::Hello, failure>
join_cluster(const member_to_ask& member, const std::string& cluster, const quorate::member& self,
             const std::function<bool(duration)>& wait, const std::function<void(const std::string&)>& tell);

/// Returns the member's GET /schema; nothing if it does not serve one.
[[nodiscard]] std::optional<std::string> fetch_schema(const member_to_ask& member);

/// Asks once to have `self` added, and does not wait for an answer's effect: its number it has.
void ask_again(const member_to_ask& member, const quorate::member& self);

/// The same answer where there is one now: for a node that has its number, and may have missed who the members are.
[[nodiscard]] std::optional<wire::Hello> fetch_welcome(const member_to_ask& member, disk_id disk);

/// The member's own welcome, which shows its history and its newest epoch; nothing if it does not serve one.
[[nodiscard]] std::optional<wire::Hello> fetch_own_welcome(const member_to_ask& member);
/// Asks `at` and `others` at once, and returns the own welcome with the newest history and epoch. Its sender becomes `at`.
/// Among equals, each call chooses the next one.
[[nodiscard]] std::optional<wire::Hello> choose_member(member_to_ask& member);

/// What a node's HTTP port says about its data directory.
struct node_probe {
  enum class finding : std::uint8_t { unknown, empty, has_cluster };
  finding what = finding::unknown;
  std::string why = {};  ///< it is unknown
};
/// Only the node `name` of `member.cluster` can answer. Blocks for a few seconds at most.
[[nodiscard]] node_probe probe_node(const member_to_ask& member, const std::string& name);

}  // namespace quorate
