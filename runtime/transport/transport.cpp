// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/transport.hpp"

#include "runtime/transport/event_loop.hpp"
#include "runtime/transport/peer_handshake.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/init_global_meta_objects.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>

#include <algorithm>

namespace quorate {

namespace {

/// Of other nodes at once: a node that comes back may do so before its last connections are known to be dead. The
/// same holds for clients, of which only the client service knows which connections are theirs.
constexpr std::size_t connections_max(std::size_t others) {
  return 16 + 4 * others + 2 * limits::clients_max;
}

}  // namespace

void transport::load(caf::actor_system_config& config, duration suspect) {
  config.load<caf::io::middleman, event_loop>();
  config.set("caf.middleman.workers", 0);
  config.set("caf.middleman.enable-automatic-connections", false);
  config.set("caf.middleman.heartbeat-interval", caf::timespan{suspect / 4});
  config.set("caf.middleman.connection-timeout", caf::timespan{suspect});
}

void transport::register_messages() {
  caf::init_global_meta_objects<caf::id_block::quorate_transport>();
  caf::io::middleman::init_global_meta_objects();
}

caf::execution_unit* transport::loop(caf::actor_system& system) {
  return &system.middleman().backend();
}

std::shared_ptr<alarm_clock> transport::alarms(caf::actor_system& system) {
  return {std::shared_ptr<void>{}, &dynamic_cast<event_loop&>(system.middleman().backend())};
}

transport::transport(caf::actor_system& system, transport_setup setup)
    : shared_(std::make_shared<shared>(system, std::move(setup))) {
  const auto& s = shared_->setup;
  shared_->guard = std::make_shared<transport_guard>(
      system, transport_side::node, connections_max(std::max(s.others.size(), 2 * limits::members_max)),
      s.log, s.streams);
  shared_->guard->count_mismatches(s.on_checksum_mismatch);
  shared_->update_peers();  // no other thread has it yet
  shared_->handshake = system.spawn<own_peer_handshake_actor::stateful_impl<peer_handshake>>(shared_);
  shared_->vital.watch(caf::actor_cast<caf::strong_actor_ptr>(shared_->handshake), "peer handshake");
  shared_->vital.watch(caf::actor_cast<caf::strong_actor_ptr>(system.middleman().get_named_broker("BASP")),
                       "network layer");
  shared_->setup.links->acknowledge_soon = [handshake = shared_->handshake](node_id node) {
    caf::anon_send(handshake, peer_acknowledge{node});
  };
  shared_->setup.links->connect_soon = [weak = std::weak_ptr{shared_}](node_id node) {
    const auto state = weak.lock();
    if (!state)
      return;
    const std::lock_guard lock{state->mutex};
    if (state->schedule.demand(node, dial_schedule::clock::now()))
      state->dial_due();
  };
}

transport::~transport() {
  stop();
}

status transport::listen() {
  const auto& setup = shared_->setup;
  const auto own = setup.listen_host.empty();
  auto opened = listening_socket::open(own ? setup.self.host : setup.listen_host,
                                       own ? setup.self.port : setup.listen_port, "other nodes");
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  shared_->listener = std::get<listening_socket>(std::move(opened));
  return std::nullopt;
}

void transport::listen(listening_socket socket) {
  shared_->listener = std::move(socket);
}

void transport::serve_joins(join_handler handler) {
  shared_->guard->serve_joins(std::move(handler));
}

status transport::start() {
  if (shared_->setup.opens_port && !shared_->listener.is_open())
    if (auto failed = listen())
      return failed;
  if (shared_->listener.is_open())
    accept_on(std::move(shared_->listener), shared_->setup.streams);
  std::lock_guard lock{shared_->mutex};
  shared_->started = true;
  shared_->dial_due();
  return std::nullopt;
}

void transport::accept_on(listening_socket socket, stream_factory streams) {
  shared_->bound.push_back(shared_->guard->publish(caf::actor_cast<caf::strong_actor_ptr>(shared_->handshake),
                                                   shared_->system.message_types<peer_handshake_actor>(),
                                                   socket.release(), std::move(streams)));
}

void transport::stop() {
  {
    std::lock_guard lock{shared_->mutex};
    if (shared_->stopping)
      return;
    shared_->stopping = true;
  }
  // Held messages refer to their senders, which must be able to end.
  for (const auto& [node, link] : shared_->setup.links->others())
    if (link->on_demand()) {
      auto& held = shared_->setup.links->know(node);
      held.set_on_demand(false);
      held.reset();
    }
  shared_->vital.stop();
  shared_->changed.notify_all();
  shared_->guard->cancel_dials();
  // None begins from now on.
  for (auto& one : shared_->diallers)
    one.thread.join();
  shared_->diallers.clear();
  for (const auto port : shared_->bound)
    static_cast<void>(shared_->system.middleman().unpublish(shared_->handshake, port));
  caf::anon_send_exit(shared_->handshake, caf::exit_reason::user_shutdown);
  shared_->handshake = nullptr;
}

void transport::published(const role_address& address, const caf::strong_actor_ptr& handle) {
  caf::anon_send(shared_->handshake, peer_published{address, handle});
}

void transport::withdrawn(const role_address& address) {
  caf::anon_send(shared_->handshake, peer_published{address, nullptr});
}

void transport::know(const std::vector<transport_peer>& peers) {
  std::lock_guard lock{shared_->mutex};
  auto& all = shared_->setup.others;
  std::set<node_id> ids;
  std::set<std::string_view> located;
  for (const auto& p : peers) {
    ids.insert(p.id);
    if (!p.host.empty())
      located.insert(p.name);
  }
  std::map<node_id, std::size_t> places;
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto& known = all[i];
    places.emplace(known.id, i);
    known.votes = false;
    // A name has one place: whoever had it before is not looked for any more.
    if (!ids.contains(known.id) && (known.told || located.contains(known.name)))
      known.host.clear();
  }
  for (const auto& p : peers) {
    const auto [place, added] = places.try_emplace(p.id, all.size());
    if (added)
      all.push_back(p);
    auto& known = all[place->second];
    const auto told = added || known.told;
    known = p;
    known.told = told;
  }
  shared_->guard->allow_connections(connections_max(peers.size()));
  shared_->update_peers();
  shared_->dial_due();
}

void transport::shared::introduce(transport_peer peer) {
  const std::lock_guard lock{mutex};
  if (peer.id == setup.self.id || peer.name == setup.self.name ||
      std::ranges::count(setup.others, peer.id, &transport_peer::id) > 0)
    return;
  setup.others.push_back(std::move(peer));
  update_peers();
}

std::vector<node_id> transport::connected() const {
  std::lock_guard lock{shared_->mutex};
  return {shared_->connected.begin(), shared_->connected.end()};
}

}  // namespace quorate
