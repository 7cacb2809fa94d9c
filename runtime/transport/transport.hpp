// SPDX-License-Identifier: BSD-3-Clause
// The network between nodes. The only place that knows CAF's network layer.
#pragma once

#include "actors/errors.hpp"
#include "actors/outbox.hpp"
#include "actors/shell/alarm_clock.hpp"
#include "actors/shell/links.hpp"
#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/transport/accounts.hpp"
#include "runtime/transport/connection_policy.hpp"
#include "runtime/transport/join_exchange.hpp"
#include "runtime/transport/messages.hpp"

#include <caf/fwd.hpp>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

struct transport_peer {
  node_id id;
  std::string name;
  std::string host =
      {};  ///< an IP address or a name, looked up again at each attempt; empty: not known, not dialled
  std::uint16_t port = 0;
  disk_id disk = {};  ///< that has this number; 0: whichever comes under that name
  /// Where it may be as well: tried in turn.
  std::string other_host = {};
  std::uint16_t other_port = 0;
  bool told =
      false;  ///< by the cluster, not by this node's spec: not looked for any more when it is not named again
  connection_policy policy = connection_policy::mesh;
  bool votes = false;  ///< the cluster's record has it as a voting member
};

struct transport_setup {
  std::string cluster;
  transport_peer self;
  std::string listen_host;  ///< what is bound; empty: where the others reach this node
  std::uint16_t listen_port = 0;
  disk_id disk;
  boot_id boot;
  std::vector<transport_peer> others;
  std::shared_ptr<quorate::links> links;
  std::shared_ptr<transport_accounts> accounts;  ///< told of each connection; may be null
  std::function<void(severity, const std::string& line)> log;
  /// A part of the transport has ended: no other node can be reached any more.
  std::function<void(const std::string& message)> fatal;
  stream_factory streams = plain_streams;  ///< over the connections to other nodes
  version_range versions = peer_versions;  ///< tests simulate other releases
  /// Optional: this node's history, for the hello to the node with the given disk (0 if it is unknown).
  std::function<std::string(disk_id peer)> describe_history = {};
  /// With `describe_history`: returns why a peer with this history is refused, or an empty string.
  std::function<std::string(const std::string& name, disk_id peer, const std::string& history)>
      check_history = {};
  /// An on-demand connection is closed after this long without a message between roles.
  duration idle_timeout = std::chrono::seconds{60};
  // For etcd mode:
  /// Replaces the comparison of a peer's name with its certificate. Returns why the peer is refused, or an empty string.
  std::function<std::string(const peer_hello& hello, const std::string& principal)> check_peer = {};
  std::string join = {};       ///< see peer_hello. A node that asks to join dials all others.
  bool serves_clients = true;  ///< accepts the C++ client on the peer port
  /// Optional: the ID of a peer with this history, if it knows of a change of the cluster that this node has missed.
  /// Such a peer is accepted even if this node does not know it.
  std::function<std::optional<node_id>(const std::string& history)> id_if_ahead = {};
  /// Optional: the ID among `others` of a peer with this history, if it is listed there under another name.
  std::function<std::optional<node_id>(const std::string& history)> id_if_renamed = {};
  /// Whether the peer with this history belongs to a cluster.
  std::function<bool(const std::string& history)> has_cluster = {};
  /// Optional: replaces `streams` for one attempt to dial a peer. Attempts count from 0 in each outage.
  std::function<stream_factory(const std::string& name, std::uint64_t attempt)> streams_to = {};
  bool opens_port = true;  ///< false: it accepts only on the sockets that it is given
  /// Optional: called on the event loop with each round of hellos, twice a second unless the loop is held up.
  std::function<void()> on_hello_round = {};
  /// Optional: called on the event loop when a connection is closed because its data does not match its checksum.
  std::function<void()> on_checksum_mismatch = {};
};

/// Keeps one connection to every other node and puts the actors of that node's roles into its `link`.
/// The node with the lower name dials, for ever, with back-off and jitter; the other one does so after a wait. Both shake
/// hands: cluster, name, disk, boot, version. A lost connection empties the link; a node that comes back is a
/// new process with new actors. In a large cluster, most connections exist only on demand: see
/// `connection_policy`.
class transport {
public:
  transport(caf::actor_system& system, transport_setup setup);
  /// Stops.
  ~transport();
  transport(const transport&) = delete;
  transport& operator=(const transport&) = delete;

  /// Loads CAF's network layer, with settings that suit small machines, and notices a frozen peer after
  /// `suspect`. Before the actor system is made.
  static void load(caf::actor_system_config& config, duration suspect);
  static void register_messages();
  /// Its event loop, which can run actors that must not wait for another thread.
  [[nodiscard]] static caf::execution_unit* loop(caf::actor_system& system);
  /// That event loop's clock, for as long as the system lives.
  [[nodiscard]] static std::shared_ptr<alarm_clock> alarms(caf::actor_system& system);

  /// Takes the port, so that nobody else gets it; whoever connects waits. Fails as listening_socket does.
  [[nodiscard]] status listen();
  /// Has one already, which listens.
  void listen(listening_socket socket);
  /// Lets nodes that are not yet peers send requests to the peer port. \pre it does not accept yet
  void serve_joins(join_handler handler);
  /// Begins to accept and to dial. Listens, where that has not been done.
  [[nodiscard]] status start();
  /// Begins to accept on a further socket.
  void accept_on(listening_socket socket, stream_factory streams);
  void stop();

  /// A role has started here: all nodes that are or will be connected hear of it.
  void published(const role_address& address, const caf::strong_actor_ptr& handle);
  /// It has ended: who connects later does not hear of it.
  void withdrawn(const role_address& address);
  /// These nodes are there now, some of them under new numbers or at new places: they may connect, and are dialled. Who is not
  /// among them may still connect. From any thread.
  void know(const std::vector<transport_peer>& peers);
  /// The nodes that are connected.
  [[nodiscard]] std::vector<node_id> connected() const;

  struct shared;

private:
  std::shared_ptr<shared> shared_;
};

}  // namespace quorate
