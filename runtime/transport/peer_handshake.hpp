// SPDX-License-Identifier: BSD-3-Clause
// The peer handshake: the one actor that remote nodes can address.
#pragma once

#include "actors/shell/vital_parts.hpp"
#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/transport/dial_schedule.hpp"
#include "runtime/transport/guard.hpp"
#include "runtime/transport/messages.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <atomic>
#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

namespace quorate {

/// What the transport, its peer handshake actor and its diallers share.
struct transport::shared {
  shared(caf::actor_system& home, transport_setup given) : system(home), setup(std::move(given)) {}

  /// The thread of one attempt to connect.
  struct dialler {
    std::thread thread;
    bool done = false;
  };

  caf::actor_system& system;
  transport_setup setup;
  listening_socket listener;  ///< until it is published
  std::shared_ptr<transport_guard> guard;
  own_peer_handshake_actor handshake;
  mutable std::mutex mutex;
  std::condition_variable changed;
  std::set<node_id> connected;
  bool stopping = false;
  std::list<dialler> diallers;
  std::vector<std::uint16_t> bound;
  dial_schedule schedule{setup.boot.value * 1'000 + setup.self.id.value};
  bool started = false;
  vital_parts vital{setup.fatal};

  /// Who a node is that comes with this name and disk: the one with that disk; else the one with that name, on whatever
  /// disk, which founding talks to. Nothing: nobody knows it.
  [[nodiscard]] std::optional<node_id> number_of(std::string_view name, disk_id disk) const {
    std::lock_guard lock{mutex};
    const transport_peer* called = nullptr;
    for (const auto& p : setup.others)
      if (p.disk == disk && p.name == name)
        return p.id;
      else if (p.name == name && (called == nullptr || p.disk == disk_id{}))
        called = &p;
    return called == nullptr ? std::nullopt : std::optional{called->id};
  }

  void set_connected(node_id node, bool yes) {
    {
      std::lock_guard lock{mutex};
      if (yes)
        connected.insert(node);
      else
        connected.erase(node);
      schedule.set_connected(node, yes);
    }
    changed.notify_all();
  }

  [[nodiscard]] connection_policy policy_of(node_id node) const {
    std::lock_guard lock{mutex};
    return schedule.policy_of(node);
  }

  /// Adds a peer that has introduced itself, unless its ID is taken. It has no address until the cluster's record names it.
  void introduce(transport_peer peer);
  /// Passes `setup.others` on to the schedule and the links. \pre `mutex` is locked
  void update_peers();
  /// Starts the attempts that are due, and joins the threads of finished ones. \pre `mutex` is locked
  void dial_due();

private:
  /// Returns why the attempt has failed, unless the peer is connected by then.
  [[nodiscard]] std::string dial(const transport_peer& peer, std::uint64_t attempt);
  void run_attempt(const transport_peer& peer, std::uint64_t attempt, dialler& own);
};

/// Introduces this node to the other nodes' handshake actors, tells them our roles' actors and learns theirs, acknowledges received
/// bytes.
/// Invariant: the link to a node holds actors of its newest known boot only.
///
/// Says hello again twice a second. After a reconnect of the same two processes CAF may still be about to
/// forget what it knew of the other one's actors, and then forgets what it has just learned of the very same
/// actors as well, without a word: one side would go on in the belief that both are connected, and what it or
/// the other sends would be lost for ever. Outside the mesh, that rate holds only for a connection's first
/// seconds.
class peer_handshake {
public:
  static inline const char* name = "peer_handshake";

  peer_handshake(own_peer_handshake_actor::pointer self, std::shared_ptr<transport::shared> shared);
  own_peer_handshake_actor::behavior_type make_behavior();

private:
  struct peer {
    std::string name;
    caf::strong_actor_ptr handshake;
    disk_id disk;
    boot_id boot;
    std::uint64_t rounds = 0;  ///< of hellos, since it connected
    duration idle{};           ///< since the last message between roles
    /// When its first hello was answered; it responds with its roles.
    std::optional<time_point> answered_at = std::nullopt;
    /// When its last hello has come, unless it had no cluster then.
    std::optional<time_point> member_seen_at = std::nullopt;
  };

  void on(const peer_hello& msg);
  void on(const peer_roles& msg);
  void send_hello(const caf::strong_actor_ptr& handshake, disk_id peer, bool answer, bool refused = false,
                  const std::string& reason = {});
  /// Applies transport_setup::check_peer, and returns whether the handshake continues.
  [[nodiscard]] bool check_peer(const peer_hello& msg, const std::string& principal);
  void warn_once(const std::string& line);
  void send_roles(const caf::strong_actor_ptr& handshake,
                  std::vector<std::pair<role_address, caf::strong_actor_ptr>> list);
  /// Gives the roles a first round trip to the node, until heartbeats measure it.
  void seed_round_trip(node_id node, time_point asked_at) const;
  void acknowledge(node_id node);
  void lost(const caf::actor_addr& source);
  void tick();
  /// Repeats the hello, or closes an idle connection.
  void maintain(node_id node, peer& p);
  void refuse(const peer_hello& msg, const std::string& why);
  /// The nodes as which this process is connected: one most often, two while it gets another number.
  [[nodiscard]] std::vector<node_id> connected_as(std::string_view name, boot_id boot) const;

  own_peer_handshake_actor::pointer self_;
  std::shared_ptr<transport::shared> shared_;
  std::map<node_id, peer> peers_;
  std::map<std::string, std::set<node_id>, std::less<>> numbers_;  ///< under which each name has connected
  std::map<node_id, std::pair<disk_id, boot_id>> newest_;          ///< ever heard of, connected or not
  std::map<caf::node_id, time_point> dialled_;  ///< when the hello was sent that has no response yet
  duration since_sweep_{};
  duration since_hello_{};
  std::map<role_address, caf::strong_actor_ptr> roles_;
  std::set<std::string> refusals_;  ///< said once each
};

}  // namespace quorate
