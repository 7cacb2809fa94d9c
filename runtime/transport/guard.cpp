// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/guard.hpp"

#include "actors/access.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/transport/event_loop.hpp"
#include "runtime/transport/scribe.hpp"

#include <caf/actor_system.hpp>
#include <caf/binary_deserializer.hpp>
#include <caf/io/abstract_broker.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/doorman_impl.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

namespace quorate {

namespace network = caf::io::network;

namespace {

network::default_multiplexer& multiplexer_of(caf::actor_system& system) {
  return dynamic_cast<network::default_multiplexer&>(system.middleman().backend());
}

bool is_node(std::string_view principal) {
  return principal.starts_with(node_prefix);
}

caf::actor basp_of(caf::actor_system& system) {
  return system.middleman().get_named_broker("BASP");
}

}  // namespace

/// Accepts connections of other nodes.
class guarded_doorman final : public network::doorman_impl {
public:
  guarded_doorman(network::default_multiplexer& multiplexer, int socket,
                  std::shared_ptr<transport_guard> guard, stream_factory streams)
      : doorman_impl(multiplexer, socket), guard_(std::move(guard)), streams_(std::move(streams)) {}

  bool new_connection() override {
    if (detached())
      return false;
    auto& multiplexer = acceptor_.backend();
    const auto socket = acceptor_.accepted_socket();
    static_cast<void>(network::keepalive(socket, true));
    auto scribe =
        caf::make_counted<guarded_scribe>(multiplexer, socket, guard_, stream_side::accepted, streams_);
    guard_->arrived(scribe);
    const auto handle = scribe->hdl();
    parent()->add_scribe(std::move(scribe));
    return doorman::new_connection(&multiplexer, handle);
  }

  void remove_from_loop() override { remove_and_release(acceptor_, network::operation::read, *this); }

private:
  const std::shared_ptr<transport_guard> guard_;
  const stream_factory streams_;
};

transport_guard::transport_guard(caf::actor_system& system, transport_side side, std::size_t connections_max,
                                 log_function log, stream_factory streams)
    : system_(system), side_(side), self_(wire_text(system.node())), connections_max_(connections_max),
      refusals_([log = std::move(log)](const std::string& line) { log(severity::warning, line); }),
      streams_(std::move(streams)) {}

transport_guard::~transport_guard() = default;

std::uint16_t transport_guard::publish(const caf::strong_actor_ptr& handshake,
                                       const std::set<std::string>& signatures, int socket,
                                       stream_factory streams) {
  caf::io::doorman_ptr doorman = caf::make_counted<guarded_doorman>(multiplexer_of(system_), socket,
                                                                    shared_from_this(), std::move(streams));
  const auto bound = doorman->port();
  introduce_with(handshake);
  caf::anon_send(basp_of(system_), caf::publish_atom_v, std::move(doorman), bound, handshake, signatures);
  return bound;
}

caf::strong_actor_ptr transport_guard::shake_hands(int socket, std::uint16_t port,
                                                   std::chrono::milliseconds within,
                                                   std::set<std::string>& interface,
                                                   const stream_factory& streams) {
  static_cast<void>(network::keepalive(socket, true));
  // CAF owns the socket and may close it at any time, so a duplicate is used to abort the handshake.
  const auto duplicate = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
  if (const std::lock_guard lock{mutex_}; duplicate < 0 || dials_cancelled_)
    ::shutdown(socket, SHUT_RDWR);
  else
    dialling_.insert(duplicate);
  auto dialled = caf::make_counted<guarded_scribe>(multiplexer_of(system_), socket, shared_from_this(),
                                                   stream_side::dialled, streams);
  dialled->allow_handshake(within);
  caf::io::scribe_ptr scribe = std::move(dialled);
  caf::strong_actor_ptr result;
  caf::scoped_actor self{system_};
  // CAF's own way to dial waits for ever; a frozen peer must not hold up our stopping.
  self->request(basp_of(system_), within, caf::connect_atom_v, std::move(scribe), port)
      .receive(
          [&](const caf::node_id&, caf::strong_actor_ptr& handshake, std::set<std::string>& signatures) {
            result = std::move(handshake);
            interface = std::move(signatures);
          },
          [duplicate](const caf::error&) { ::shutdown(duplicate, SHUT_RDWR); });
  const std::lock_guard lock{mutex_};
  dialling_.erase(duplicate);
  if (duplicate >= 0)
    ::close(duplicate);
  return result;
}

void transport_guard::cancel_dials() {
  const std::lock_guard lock{mutex_};
  dials_cancelled_ = true;
  for (const auto socket : dialling_)
    ::shutdown(socket, SHUT_RDWR);
}

void transport_guard::introduce_with(const caf::strong_actor_ptr& handshake) {
  handshake_ = handshake->id();
}

std::shared_ptr<const connection_account>
transport_guard::vouch(const caf::node_id& node, peer_standing standing, std::string_view principal) {
  const std::lock_guard lock{mutex_};
  if (const auto found = speakers_.find(wire_text(node)); found != speakers_.end())
    if (const auto who = found->second.lock(); who && (principal.empty() || who->principal == principal)) {
      who->standing = standing;
      return who->account;
    }
  return nullptr;
}

certificate_facts transport_guard::certificate_of(const caf::node_id& node) {
  const std::lock_guard lock{mutex_};
  const auto found = speakers_.find(wire_text(node));
  const auto who = found == speakers_.end() ? nullptr : found->second.lock();
  return who ? who->certificate : certificate_facts{};
}

std::optional<std::string> transport_guard::principal_of(const caf::node_id& node) {
  const std::lock_guard lock{mutex_};
  const auto found = speakers_.find(wire_text(node));
  if (const auto who = found == speakers_.end() ? nullptr : found->second.lock())
    return who->principal;
  return proven_ ? std::nullopt : std::optional{std::string{}};
}

std::string transport_guard::address_of(const caf::node_id& node) {
  const std::lock_guard lock{mutex_};
  const auto found = speakers_.find(wire_text(node));
  const auto connection = found == speakers_.end() ? nullptr : found->second.lock();
  return connection ? connection->address : std::string{};
}

void transport_guard::disconnect(const caf::node_id& node) {
  system_.middleman().backend().post([self = shared_from_this(), id = wire_text(node)] {
    scribe_handle scribe;
    {
      const std::lock_guard lock{self->mutex_};
      const auto found = self->speakers_.find(id);
      if (const auto connection = found == self->speakers_.end() ? nullptr : found->second.lock())
        scribe = connection->scribe;
    }
    if (scribe)
      scribe->end();
  });
}

void transport_guard::allow_connections(std::size_t count) {
  connections_max_ = std::max(connections_max_.load(), count);
}

void transport_guard::sweep() {
  if (silent_count_ == 0)
    return;
  system_.middleman().backend().post(
      [self = shared_from_this()] { self->drop_silent(clock::now() - handshake_within); });
}

void transport_guard::arrived(scribe_handle scribe) {
  if (silent_.size() >= silent_max) {
    const auto oldest = silent_.front();
    complain(oldest->address(), "too many connections without a handshake; closing the oldest");
    forget(*oldest);
    oldest->end();
  }
  scribe->state = guarded_scribe::admission::silent;
  silent_.push_back(std::move(scribe));
  silent_count_ = silent_.size();
}

void transport_guard::forget(guarded_scribe& scribe) {
  if (scribe.state == guarded_scribe::admission::silent) {
    silent_.remove_if([&](const auto& s) { return s.get() == &scribe; });
    silent_count_ = silent_.size();
  } else if (scribe.state == guarded_scribe::admission::admitted) {
    --admitted_;
  }
  scribe.state = guarded_scribe::admission::gone;
}

std::shared_ptr<transport_guard::speaker>
transport_guard::speaks(guarded_scribe& scribe, const std::string& node, const byte_stream& stream) {
  const auto principal = stream.principal();
  auto made = std::make_shared<speaker>();
  made->principal = principal;
  made->certificate = stream.certificate();
  made->scribe = &scribe;
  made->address = scribe.address();
  caf::binary_deserializer source{nullptr, node.data(), node.size()};
  static_cast<void>(source.apply(made->node));
  const std::lock_guard lock{mutex_};
  proven_ = proven_ || !principal.empty();
  // A second connection that we have dialled ourselves: CAF ends it at once.
  if (auto& known = speakers_[node]; known.expired())
    known = made;
  return made;
}

void transport_guard::silence(const std::string& node, const speaker& who) {
  const std::lock_guard lock{mutex_};
  const auto found = speakers_.find(node);
  if (found != speakers_.end() && found->second.lock().get() == &who)
    speakers_.erase(found);
}

bool transport_guard::is_connected(caf::io::abstract_broker* broker, const std::string& node) {
  {
    const std::lock_guard lock{mutex_};
    if (speakers_.contains(node))
      return true;
  }
  // CAF may forget an earlier connection later than we do.
  caf::node_id id;
  caf::binary_deserializer source{nullptr, node.data(), node.size()};
  auto* basp = dynamic_cast<caf::io::basp_broker*>(broker);
  return basp != nullptr && source.apply(id) && basp->instance.tbl().lookup_direct(id);
}

bool transport_guard::may_be(const std::string& node, std::string_view principal) {
  scribe_handle other;
  {
    const std::lock_guard lock{mutex_};
    if (!is_node(principal))
      return principal.empty() ||
             std::ranges::none_of(ids_, [&](const auto& id) { return id.second == node; });
    ids_.insert_or_assign(std::string{principal}, node);
    const auto found = speakers_.find(node);
    const auto who = found == speakers_.end() ? nullptr : found->second.lock();
    if (!who || is_node(who->principal))
      return true;
    other = who->scribe;
  }
  complain(other->address(), "it claims the identity of a node that has a different certificate");
  other->end();
  return true;
}

bool transport_guard::admit(guarded_scribe& scribe, std::string_view principal) {
  // However many clients there are, nodes find one another.
  if (admitted_ >= connections_max_ && !is_node(principal))
    return false;
  forget(scribe);
  scribe.state = guarded_scribe::admission::admitted;
  ++admitted_;
  return true;
}

void transport_guard::drop_silent(clock::time_point before) {
  while (!silent_.empty() && silent_.front()->since() < before) {
    const auto oldest = silent_.front();
    complain(oldest->address(), "handshake timed out");
    forget(*oldest);
    oldest->end();
  }
}

void transport_guard::complain(const std::string& address, const std::string& why) {
  refusals_.add(address, why);
}

void transport_guard::report_mismatch(int socket) {
  if (on_mismatch_)
    on_mismatch_();
  complain(address_behind(socket),
           "its data does not match its checksum; check the network and the memory of both machines");
}

void transport_guard::submit_join(const guarded_scribe& scribe, join_request request) {
  joins_(std::move(request), [self = shared_from_this(), handle = scribe.hdl()](join_response response) {
    self->system_.middleman().backend().post([self, handle, response = std::move(response)] {
      for (const auto& waiting : self->silent_)
        if (waiting->hdl() == handle)
          waiting->answer_join(response);
    });
  });
}

}  // namespace quorate
