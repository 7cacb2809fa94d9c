// SPDX-License-Identifier: BSD-3-Clause
// Both sides of a join: the new node's start, and the member's reply.
#pragma once

#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/recovery/joining.hpp"
#include "runtime/recovery/node_storage.hpp"

namespace quorate {

struct join_setup {
  std::string member;  ///< "host:port" of a member's HTTP port, or several with commas between them
  const cluster_spec& spec;
  const node_spec& self;
  std::shared_ptr<tls_context> tls;  ///< null without TLS
  listening_socket& http_port;       ///< serves the status endpoints while the node waits
  page_facts facts;
  /// Waits between two attempts. Returns false to give up.
  std::function<bool(duration)> wait;
  /// Applies the journal's log to group 0's state. Optional.
  std::function<status()> replay = {};
  /// Called if the node starts without knowing whether it has to join. Optional.
  std::function<void(member_to_ask)> ask_later = {};
  bool discovered = false;  ///< `member` comes from the config file, and not from --join
  /// Optional: called once, before a waiting room takes over `http_port`.
  std::function<void()> before_waiting = {};
  /// Optional: called before each pause. `for_bootstrap`: the node is empty, and has found no cluster to join.
  std::function<void(bool for_bootstrap, duration waited)> on_pause = {};
  std::string token = {};  ///< an administrator's, for HTTP ports without TLS; may be empty
  /// Optional: fails if this program would misread the cluster's data. It gets the body of GET /schema.
  std::function<status(std::string_view schema)> check_schema = {};
};

/// How the nodes in `setup.member` are reached.
[[nodiscard]] member_to_ask members_to_ask(const join_setup& setup, node_logger& log);
/// For the clients that connect while the node waits.
[[nodiscard]] stream_factory streams_while_waiting(const join_setup& setup);

/// Obtains a node ID from the cluster and saves it. A node that already has one only refreshes its list of members, unless the
/// cluster has removed it or was recovered without it (members/start_decision.hpp).
/// Errors: bad_config, io_failed, and shutting_down if `wait` gave up.
[[nodiscard]] status join(const node_storage& storage, const join_setup& setup, node_logger& log);

/// Returns the serialized wire::Hello for the node with this disk; nothing if `record` does not list the disk.
/// `spec` supplies addresses that the record lacks.
[[nodiscard]] std::optional<std::string> welcome_for(disk_id newcomer, const wire::Epoch& record,
                                                     const node_storage& storage, const cluster_spec& spec);

}  // namespace quorate
