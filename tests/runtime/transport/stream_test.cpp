// SPDX-License-Identifier: BSD-3-Clause
// Nodes that speak to one another over streams that are no plain ones.
#include "runtime/transport/transport.hpp"

#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/event_loop.hpp"
#include "runtime/transport/guard.hpp"
#include "runtime/transport/stream_scribe.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/runtime/sockets/scrambled_stream.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/broker.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <sys/socket.h>

#include <unistd.h>

#include <array>
#include <atomic>
#include <future>
#include <thread>

using namespace quorate;
using namespace std::chrono_literals;

namespace stream_test {

namespace {

void register_once() {
  static const auto registered = [] {
    register_messages();
    transport::register_messages();
    return true;
  }();
  REQUIRE(registered);
}

/// One of two nodes.
class talker {
public:
  talker(std::uint32_t self, std::vector<std::uint16_t> ports, stream_factory streams) {
    register_once();
    config_.set("caf.scheduler.max-threads", 1);
    transport::load(config_, 120s);
    system_ = std::make_unique<caf::actor_system>(config_);
    const auto peer = [&](std::uint32_t id) {
      return transport_peer{node_id{id}, "n" + std::to_string(id), "127.0.0.1", ports[id - 1]};
    };
    transport_setup t;
    t.cluster = "two";
    t.self = peer(self);
    t.disk = disk_id{self};
    t.boot = boot_id{1};
    t.others = {peer(3 - self)};
    t.links = std::make_shared<links>(node_id{self}, std::vector{node_id{1}, node_id{2}}, 1'000'000);
    t.log = [](severity, const std::string&) {};
    t.fatal = [](const std::string& message) { FAIL(message); };
    t.streams = std::move(streams);
    network_ = std::make_unique<transport>(*system_, std::move(t));
    REQUIRE_FALSE(network_->start());
  }
  ~talker() { network_->stop(); }

  [[nodiscard]] bool connects(std::chrono::milliseconds within) const {
    for (const auto until = std::chrono::steady_clock::now() + within;
         std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(5ms))
      if (!network_->connected().empty())
        return true;
    return false;
  }

private:
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  std::unique_ptr<transport> network_;
};

/// Says by the life of `token` whether it lives.
class marked_stream final : public byte_stream {
public:
  marked_stream(int descriptor, std::shared_ptr<int> token) : below_(descriptor), token_(std::move(token)) {}
  [[nodiscard]] transfer read(char* to, std::size_t size) override { return below_.read(to, size); }
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override { return below_.write(pieces); }
  [[nodiscard]] bool finish() override { return below_.finish(); }
  void abort() override { below_.abort(); }
  [[nodiscard]] std::string_view principal() const override { return {}; }

private:
  plain_stream below_;
  std::shared_ptr<int> token_;
};

/// A connection is made and ended within one turn of CAF's event loop. Returns what lives as long as it does.
std::weak_ptr<int> made_and_ended(caf::actor_system& system, int socket, const std::string& text,
                                  bool failing) {
  namespace io = caf::io;
  auto token = std::make_shared<int>(0);
  const std::weak_ptr<int> lives = token;
  auto& multiplexer = dynamic_cast<io::network::default_multiplexer&>(system.middleman().backend());
  system.middleman().spawn_broker([&multiplexer, socket, text, failing,
                                   token = std::move(token)](io::broker* self) mutable {
    auto scribe = caf::make_counted<stream_scribe>(multiplexer, socket,
                                                   std::make_unique<marked_stream>(socket, std::move(token)));
    const auto handle = scribe->hdl();
    self->add_scribe(scribe);
    self->configure_read(handle, io::receive_policy::exactly(1));
    if (!text.empty()) {
      self->write(handle, text.size(), text.data());
      self->flush(handle);
    }
    if (failing)
      scribe->io_failure(&multiplexer, io::network::operation::read);
    else
      self->close(handle);
  });
  return lives;
}

}  // namespace

TEST_CASE("a connection that ends before the event loop has seen it is given back") {
  register_once();
  caf::actor_system_config config;
  config.set("caf.scheduler.max-threads", 1);
  config.load<caf::io::middleman, event_loop>();
  caf::actor_system system{config};
  for (const std::string text : {"", "its last words"})
    for (const auto failing : {false, true}) {
      CAPTURE(text);
      CAPTURE(failing);
      std::array<int, 2> ends{};
      REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
      const timeval patience{5, 0};
      REQUIRE(::setsockopt(ends[1], SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0);
      const auto lives = made_and_ended(system, ends[0], text, failing);
      // The end of the stream comes only when the socket is closed, behind all that was written.
      std::string heard;
      for (char c = 0; ::read(ends[1], &c, 1) == 1;)
        heard += c;
      if (!failing)
        CHECK(heard == text);
      ::close(ends[1]);
      const auto until = std::chrono::steady_clock::now() + 5s;
      while (!lives.expired() && std::chrono::steady_clock::now() < until)
        std::this_thread::sleep_for(1ms);
      CHECK(lives.expired());
    }
}

TEST_CASE("a port that is closed before the event loop has seen it is freed") {
  register_once();
  std::weak_ptr<transport_guard> held_by_port;
  {
    caf::actor_system_config config;
    config.set("caf.scheduler.max-threads", 1);
    config.load<caf::io::middleman, event_loop>();
    caf::actor_system system{config};
    auto socket = std::get<listening_socket>(
        listening_socket::open("127.0.0.1", quorate::testing::free_ports(1).at(0), "the test"));
    const auto guard = std::make_shared<transport_guard>(system, transport_side::node, 16,
                                                         [](severity, const std::string&) {});
    held_by_port = guard;
    const caf::scoped_actor self{system};
    const auto broker = system.middleman().get_named_broker("BASP");
    std::promise<void> sent;
    const auto is_sent = sent.get_future();
    // On the loop, so that the broker gets both messages in one turn.
    system.middleman().backend().post([&] {
      const auto port = guard->publish(caf::actor_cast<caf::strong_actor_ptr>(self), {}, socket.release());
      caf::anon_send(broker, caf::close_atom_v, port);
      sent.set_value();
    });
    is_sent.wait();
  }
  CHECK(held_by_port.expired());
}

TEST_CASE("nodes shake hands over whatever streams they are given") {
  const auto ports = quorate::testing::free_ports(2);
  std::atomic<int> dialled{0};
  std::atomic<int> accepted{0};
  const auto scrambling = [&](int descriptor, stream_side side) -> std::unique_ptr<byte_stream> {
    ++(side == stream_side::dialled ? dialled : accepted);
    // So few bytes at once that most frames come in parts, of which the socket says nothing.
    return std::make_unique<scrambled_stream>(descriptor, std::string{}, 5);
  };
  const talker one{1, ports, scrambling};
  const talker two{2, ports, scrambling};
  CHECK(one.connects(20s));
  CHECK(two.connects(20s));
  CHECK(dialled >= 1);
  CHECK(accepted >= 1);
}

TEST_CASE("nodes with different streams do not understand each other") {
  const auto ports = quorate::testing::free_ports(2);
  const talker one{1, ports, plain_streams};
  const talker two{2, ports, [](int descriptor, stream_side) -> std::unique_ptr<byte_stream> {
                     return std::make_unique<scrambled_stream>(descriptor);
                   }};
  CHECK_FALSE(one.connects(700ms));
  CHECK_FALSE(two.connects(1ms));
}

}  // namespace stream_test
