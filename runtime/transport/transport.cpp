// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/transport.hpp"

#include "actors/prng.hpp"
#include "runtime/transport/dial.hpp"
#include "runtime/transport/dial_failures.hpp"
#include "runtime/transport/event_loop.hpp"
#include "runtime/transport/peer_handshake.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/init_global_meta_objects.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>

#include <algorithm>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds handshake_timeout{1'000};  // ours
constexpr milliseconds backoff_min{20};
constexpr milliseconds backoff_max{1'000};

/// Of other nodes at once: a node that comes back may do so before its last connections are known to be dead. The
/// same holds for clients, of which only the client service knows which connections are theirs.
constexpr std::size_t connections_max(std::size_t others) {
  return 16 + 4 * others + 2 * limits::clients_max;
}

/// Dials one peer for as long as somebody knows where it is.
void keep_dialling(const std::shared_ptr<transport::shared>& shared, node_id id) {
  prng jitter{shared->setup.boot.value * 1'000 + id.value};
  auto backoff = backoff_min;
  std::uint64_t attempts = 0;
  dial_failures failures{dial_failures::clock::now()};
  std::unique_lock lock{shared->mutex};
  auto is_connected = [&] { return shared->connected.contains(id); };
  while (!shared->stopping) {
    if (is_connected()) {
      backoff = backoff_min;
      shared->changed.wait(lock, [&] { return shared->stopping || !is_connected(); });
      failures = dial_failures{dial_failures::clock::now()};
      continue;
    }
    const auto& all = shared->setup.others;
    const auto known = std::ranges::find(all, id, &transport_peer::id);
    if (known == all.end() || known->host.empty()) {
      shared->dialled.erase(id);
      return;
    }
    const auto peer = *known;
    const auto second = attempts++ % 2 == 1 && !peer.other_host.empty();
    lock.unlock();
    const auto dialled = dial_peer(shared->system, *shared->guard, second ? peer.other_host : peer.host,
                                   second ? peer.other_port : peer.port);
    const auto* found = std::get_if<caf::strong_actor_ptr>(&dialled);
    const auto handshake = found != nullptr ? *found : nullptr;
    if (handshake)
      caf::anon_send(shared->handshake, peer_dialled{id, handshake});
    lock.lock();
    // A stale handle, of a connection that CAF does not yet know to be dead, never answers.
    if (handshake)
      shared->changed.wait_for(lock, handshake_timeout, [&] { return shared->stopping || is_connected(); });
    if (is_connected() || shared->stopping)
      continue;
    const auto reason = found != nullptr
                            ? "it accepts connections but did not answer the hello; its log has the reason"
                            : std::get<failure>(dialled).message;
    if (const auto line = failures.add(peer.name, reason, dial_failures::clock::now()))
      shared->setup.log(severity::warning, *line);
    const auto wait =
        backoff / 2 +
        milliseconds{static_cast<std::int64_t>(jitter.below(static_cast<std::uint64_t>(backoff.count())))};
    shared->changed.wait_for(lock, wait, [&] { return shared->stopping || is_connected(); });
    backoff = std::min(backoff * 2, backoff_max);
  }
}

/// Whoever has the lower name dials. \pre the mutex is held
void dial_all(const std::shared_ptr<transport::shared>& shared) {
  for (const auto& peer : shared->setup.others)
    if (shared->setup.self.name < peer.name && !peer.host.empty() && shared->dialled.insert(peer.id).second)
      shared->diallers.emplace_back([shared, id = peer.id] { keep_dialling(shared, id); });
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
    : shared_(new shared{system, std::move(setup), {}, {}, {}, {}, {}, {}, false, {}, 0, {}, false}) {
  const auto& s = shared_->setup;
  shared_->guard = std::make_shared<transport_guard>(
      system, transport_side::node, connections_max(std::max(s.others.size(), 2 * limits::members_max)),
      s.log, s.streams);
  shared_->handshake = system.spawn<own_peer_handshake_actor::stateful_impl<peer_handshake>>(shared_);
  shared_->vital.watch(caf::actor_cast<caf::strong_actor_ptr>(shared_->handshake), "peer handshake");
  shared_->vital.watch(caf::actor_cast<caf::strong_actor_ptr>(system.middleman().get_named_broker("BASP")),
                       "network layer");
  shared_->setup.links->acknowledge_soon = [handshake = shared_->handshake](node_id node) {
    caf::anon_send(handshake, peer_acknowledge{node});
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

status transport::start() {
  if (!shared_->listener.is_open())
    if (auto failed = listen())
      return failed;
  shared_->bound = shared_->guard->publish(caf::actor_cast<caf::strong_actor_ptr>(shared_->handshake),
                                           shared_->system.message_types<peer_handshake_actor>(),
                                           shared_->listener.release());
  std::lock_guard lock{shared_->mutex};
  shared_->started = true;
  dial_all(shared_);
  return std::nullopt;
}

void transport::stop() {
  {
    std::lock_guard lock{shared_->mutex};
    if (shared_->stopping)
      return;
    shared_->stopping = true;
  }
  shared_->vital.stop();
  shared_->changed.notify_all();
  shared_->guard->cancel_dials();
  // None begins from now on.
  for (auto& thread : shared_->diallers)
    thread.join();
  shared_->diallers.clear();
  if (shared_->bound != 0)
    static_cast<void>(shared_->system.middleman().unpublish(shared_->handshake, shared_->bound));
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
  for (const auto& p : peers)
    shared_->setup.links->know(p.id);
  std::lock_guard lock{shared_->mutex};
  auto& all = shared_->setup.others;
  for (auto& known : all)
    if (known.told && std::ranges::find(peers, known.id, &transport_peer::id) == peers.end())
      known.host.clear();
  for (const auto& p : peers) {
    // A name has one place: whoever had it before is not looked for any more.
    for (auto& known : all)
      if (!p.host.empty() && known.name == p.name &&
          std::ranges::find(peers, known.id, &transport_peer::id) == peers.end())
        known.host.clear();
    const auto found = std::ranges::find(all, p.id, &transport_peer::id);
    if (found == all.end()) {
      all.push_back(p);
      all.back().told = true;
    } else {
      const auto told = found->told;
      *found = p;
      found->told = told;
    }
  }
  if (shared_->started && !shared_->stopping)
    dial_all(shared_);
}

std::vector<node_id> transport::connected() const {
  std::lock_guard lock{shared_->mutex};
  return {shared_->connected.begin(), shared_->connected.end()};
}

}  // namespace quorate
