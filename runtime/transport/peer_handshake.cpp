// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/peer_handshake.hpp"

#include "actors/access.hpp"
#include "actors/shell/shell.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <utility>

namespace quorate {

namespace {

constexpr auto acknowledge_every = std::chrono::milliseconds{100};
constexpr auto dial_every = std::chrono::milliseconds{20};
constexpr auto sweep_every = std::chrono::milliseconds{500};
constexpr auto hello_every = std::chrono::milliseconds{500};
// Outside the mesh, a hello is sent in each of the first rounds, and then in every eighth.
constexpr std::uint64_t quick_hello_rounds = 6;
constexpr std::uint64_t rounds_per_slow_hello = 8;
// A slower handshake has waited for something else than the network.
constexpr duration handshake_round_trip_max = std::chrono::seconds{1};
// More than the longest pause between hellos.
constexpr duration member_silence_max = std::chrono::seconds{5};
constexpr std::size_t refusals_max = 100;  // different ones remembered, so that nobody fills our memory

template <class Message>
void enqueue(own_peer_handshake_actor::pointer self, const caf::strong_actor_ptr& to, Message&& message) {
  to->enqueue(self->ctrl(), caf::make_message_id(), caf::make_message(std::forward<Message>(message)),
              self->context());
}

}  // namespace

peer_handshake::peer_handshake(own_peer_handshake_actor::pointer self,
                               std::shared_ptr<transport::shared> shared)
    : self_(self), shared_(std::move(shared)) {}

own_peer_handshake_actor::behavior_type peer_handshake::make_behavior() {
  ignore_unexpected_messages(self_);
  self_->set_down_handler([this](caf::down_msg& msg) { lost(msg.source); });
  tick();
  return {
      [this](const peer_hello& msg) { on(msg); },
      [this](const peer_roles& msg) { on(msg); },
      [this](const peer_received& msg) {
        for (const auto node : connected_as(msg.name, msg.boot)) {
          peers_.at(node).idle = {};
          if (auto* link = shared_->setup.links->find(node))
            link->acknowledged(msg.bytes);
        }
      },
      [this](const client_hello& msg) {
        if (!shared_->setup.serves_clients)
          return warn_once("ignoring a C++ client: in etcd mode, the peer port serves only peers");
        auto hello = msg;
        // First, so that a connection that ends in between leaves the client without a name.
        if (msg.answerer)
          hello.certificate_issued_ms = shared_->guard->certificate_of(msg.answerer->node()).issued_ms;
        hello.address = msg.answerer ? shared_->guard->address_of(msg.answerer->node()) : std::string{};
        if (msg.answerer)
          hello.principal = shared_->guard->principal_of(msg.answerer->node()).value_or("");
        if (msg.answerer && msg.cluster == shared_->setup.cluster)
          if (auto account = shared_->guard->vouch(msg.answerer->node(), peer_standing::client))
            hello.unfetched = [account] {
              const auto taken = account->taken.load();
              return account->handed.load() - taken;
            };
        // The client service answers: of this node's actors a client learns that one and no other.
        if (const auto service = shared_->setup.links->own().find(lasting_role(role_kind::client_service)))
          enqueue(self_, service, std::move(hello));
      },
      [this](const peer_dialled& msg) {
        dialled_[msg.handshake->node()] = account_now();
        send_hello(msg.handshake, disk_id{}, false);
      },
      [this](const peer_published& msg) {
        if (!msg.handle) {
          roles_.erase(msg.address);
          return;
        }
        roles_[msg.address] = msg.handle;
        for (const auto& [node, p] : peers_)
          send_roles(p.handshake, {{msg.address, msg.handle}});
      },
      [this](const peer_acknowledge& msg) { acknowledge(msg.node); },
  };
}

std::vector<node_id> peer_handshake::connected_as(std::string_view name, boot_id boot) const {
  std::vector<node_id> out;
  // Only who has said hello in this name speaks in it.
  const auto& sender = self_->current_sender();
  const auto numbers = numbers_.find(name);
  if (!sender || numbers == numbers_.end())
    return out;
  for (const auto node : numbers->second)
    if (const auto p = peers_.find(node); p != peers_.end() && p->second.name == name &&
                                          p->second.boot == boot &&
                                          sender->node() == p->second.handshake->node())
      out.push_back(node);
  return out;
}

void peer_handshake::send_hello(const caf::strong_actor_ptr& handshake, disk_id peer, bool answer,
                                bool refused, const std::string& reason) {
  const auto& s = shared_->setup;
  enqueue(self_, handshake,
          peer_hello{s.versions.oldest, s.cluster, s.self.name, s.disk, s.boot,
                     caf::actor_cast<caf::strong_actor_ptr>(self_), answer, s.versions.newest,
                     s.describe_history ? s.describe_history(peer) : "", refused, refused ? reason : s.join});
}

void peer_handshake::send_roles(const caf::strong_actor_ptr& handshake,
                                std::vector<std::pair<role_address, caf::strong_actor_ptr>> list) {
  enqueue(self_, handshake, peer_roles{shared_->setup.self.name, shared_->setup.boot, std::move(list)});
}

void peer_handshake::refuse(const peer_hello& msg, const std::string& why) {
  warn_once("refused a connection from \"" + msg.name + "\": " + why);
}

bool peer_handshake::check_peer(const peer_hello& msg, const std::string& principal) {
  const auto why = shared_->setup.check_peer(msg, principal);
  if (why.empty() && msg.refused && !msg.join.empty())
    warn_once("waiting to join: " + msg.name + " responded: " + msg.join);
  if (why.empty())
    return true;
  if (!msg.refused && !msg.join.empty()) {
    send_hello(msg.handshake, msg.disk, true, true, why);
    warn_once("\"" + msg.name + "\" asks to join: " + why);
  } else {
    refuse(msg, why);
  }
  return false;
}

void peer_handshake::warn_once(const std::string& line) {
  if (refusals_.size() < refusals_max && refusals_.insert(line).second)
    shared_->setup.log(severity::warning, line);
}

void peer_handshake::on(const peer_hello& msg) {
  const auto& s = shared_->setup;
  if (!msg.handshake)
    return;
  const auto version = s.versions.negotiate(version_range::of(msg));
  if (!version)
    return refuse(msg, "it supports peer protocol " + version_range::of(msg).text() + " and this node " +
                           s.versions.text() + "; upgrade the older node");
  const auto principal = shared_->guard->principal_of(msg.handshake->node());
  // Whoever has gone can prove nothing any more, and his last words must not stand in another's way.
  if (!principal)
    return;
  if (!s.check_peer && !principal->empty() && *principal != std::string{node_prefix} + msg.name)
    return refuse(msg, "its certificate is for " + *principal + ", but it claims to be node " + msg.name);
  if (msg.cluster != s.cluster)
    return refuse(msg, "it belongs to cluster \"" + msg.cluster + "\", but this node belongs to \"" +
                           s.cluster + "\"");
  if (s.check_peer && !check_peer(msg, *principal))
    return;
  if (s.check_history && !msg.history.empty())
    if (const auto why = s.check_history(msg.name, msg.disk, msg.history); !why.empty()) {
      // The peer needs our history to draw its own conclusion.
      if (!msg.refused)
        send_hello(msg.handshake, msg.disk, true, true);
      return refuse(msg, why);
    }
  if (msg.refused)
    return;
  if (const auto id = s.id_if_ahead ? s.id_if_ahead(msg.history) : std::nullopt)
    shared_->introduce({.id = *id, .name = msg.name, .disk = msg.disk, .told = true});
  auto expected = shared_->number_of(msg.name, msg.disk);
  if (!expected && s.id_if_renamed)
    expected = s.id_if_renamed(msg.history);
  if (!expected)
    return refuse(
        msg, "it is not in this node's config file (cluster.nodes) and has not joined; start it with --join");
  const auto node = *expected;
  const auto found = peers_.find(node);
  const auto has_cluster = s.has_cluster && s.has_cluster(msg.history);
  if (const auto seen_at = found != peers_.end() && found->second.disk != msg.disk
                               ? found->second.member_seen_at
                               : std::nullopt;
      seen_at && !has_cluster && account_now() - *seen_at < member_silence_max)
    return refuse(msg,
                  "it has an empty data directory, and another process runs as that node; stop one of them");
  // An earlier process's last words, or a data directory that was put back from a copy: it has forgotten
  // votes.
  if (const auto newest = newest_.find(node);
      newest != newest_.end() && newest->second.first == msg.disk && msg.boot < newest->second.second)
    return refuse(msg, "it reports boot " + std::to_string(msg.boot.value) +
                           " of its data directory, but boot " + std::to_string(newest->second.second.value) +
                           " has already connected: is the directory an old copy?");
  // Before it hears of our roles.
  auto account = shared_->guard->vouch(msg.handshake->node(), peer_standing::member, *principal);
  if (!account && !principal->empty())
    return;
  newest_[node] = {msg.disk, msg.boot};
  if (shared_->setup.accounts)
    shared_->setup.accounts->connect(node, std::move(account));
  const auto fresh = found == peers_.end() || found->second.handshake != msg.handshake;
  if (fresh) {
    // A new process or a new connection: whatever the link holds belongs to the old one.
    s.links->know(node).reset();
    peers_[node] = {msg.name, msg.handshake, msg.disk, msg.boot};
    // If both nodes have dialled, neither knows what the other's messages respond to.
    if (const auto dial = dialled_.extract(msg.handshake->node()); dial && msg.answer)
      seed_round_trip(node, dial.mapped());
    else if (!dial && !msg.answer)
      peers_[node].answered_at = account_now();
    numbers_[msg.name].insert(node);
    self_->monitor(caf::actor_cast<caf::actor>(msg.handshake));
    const auto routine = shared_->policy_of(node) == connection_policy::on_demand;
    shared_->setup.log(routine ? severity::debug : severity::info,
                       "connected to " + msg.name + " (boot " + std::to_string(msg.boot.value) +
                           "), peer protocol " + std::to_string(*version));
  }
  peers_[node].member_seen_at = has_cluster ? std::optional{account_now()} : std::nullopt;
  if (!msg.answer)
    send_hello(msg.handshake, msg.disk, true);
  if (fresh || !msg.answer)
    send_roles(msg.handshake, {roles_.begin(), roles_.end()});
  shared_->set_connected(node, true);
}

void peer_handshake::on(const peer_roles& msg) {
  for (const auto node : connected_as(msg.name, msg.boot)) {
    if (const auto answered_at = std::exchange(peers_.at(node).answered_at, std::nullopt))
      seed_round_trip(node, *answered_at);
    for (const auto& [address, handle] : msg.roles)
      if (handle)
        shared_->setup.links->know(node).add(address, handle);
  }
}

void peer_handshake::seed_round_trip(node_id node, time_point asked_at) const {
  const auto& accounts = shared_->setup.accounts;
  const auto took = account_now() - asked_at;
  if (accounts && took < handshake_round_trip_max && accounts->round_trip(node) == duration{})
    accounts->record_round_trip(node, took);
}

void peer_handshake::acknowledge(node_id node) {
  const auto found = peers_.find(node);
  auto* link = shared_->setup.links->find(node);
  if (found == peers_.end() || !link)
    return;
  if (const auto bytes = link->take_received(); bytes > 0) {
    found->second.idle = {};
    enqueue(self_, found->second.handshake,
            peer_received{shared_->setup.self.name, shared_->setup.boot, bytes});
  }
}

void peer_handshake::maintain(node_id node, peer& p) {
  const auto policy = shared_->policy_of(node);
  ++p.rounds;
  p.idle += hello_every;
  // A process that has a newer number shares its connection with that entry, which decides.
  if (policy == connection_policy::on_demand && p.idle >= shared_->setup.idle_timeout &&
      shared_->number_of(p.name, p.disk) == node) {
    shared_->guard->disconnect(p.handshake->node());
  } else if (policy == connection_policy::mesh || p.rounds <= quick_hello_rounds ||
             (p.rounds + node.value) % rounds_per_slow_hello == 0) {
    send_hello(p.handshake, p.disk, true);
    send_roles(p.handshake, {roles_.begin(), roles_.end()});
  }
}

void peer_handshake::tick() {
  // Each tick wakes three threads here and two at each peer, so it is frequent only while a peer may have to be dialled.
  const auto interval = !peers_.empty() && peers_.size() >= shared_->setup.links->others().size()
                            ? acknowledge_every
                            : dial_every;
  for (const auto& [node, p] : peers_)
    acknowledge(node);
  since_sweep_ += interval;
  if (since_sweep_ >= sweep_every) {
    since_sweep_ = {};
    shared_->guard->sweep();
    std::erase_if(dialled_,
                  [](const auto& one) { return account_now() - one.second > handshake_round_trip_max; });
    auto& all = *shared_->setup.links;
    const auto now = std::chrono::duration_cast<time_point>(self_->clock().now().time_since_epoch());
    for (const auto& [node, link] : all.others())
      if (link->on_demand())
        all.find(node)->expire_held(now);
  }
  since_hello_ += interval;
  if (since_hello_ >= hello_every) {
    since_hello_ = {};
    for (auto& [node, p] : peers_)
      maintain(node, p);
    if (shared_->setup.on_hello_round)
      shared_->setup.on_hello_round();
  }
  {
    const std::lock_guard lock{shared_->mutex};
    shared_->dial_due();
  }
  self_->run_delayed(interval, [this] { tick(); });
}

void peer_handshake::lost(const caf::actor_addr& source) {
  for (auto i = peers_.begin(); i != peers_.end();) {
    if (i->second.handshake != source) {
      ++i;
      continue;
    }
    const auto node = i->first;
    const auto name = i->second.name;
    i = peers_.erase(i);
    if (auto* link = shared_->setup.links->find(node))
      link->reset();
    if (shared_->setup.accounts)
      shared_->setup.accounts->connect(node, nullptr);
    const auto routine = shared_->policy_of(node) == connection_policy::on_demand;
    shared_->setup.log(routine ? severity::debug : severity::warning, "lost the connection to " + name);
    shared_->set_connected(node, false);
  }
}

}  // namespace quorate
