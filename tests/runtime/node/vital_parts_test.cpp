// SPDX-License-Identifier: BSD-3-Clause
// A part of a node that ends without having been asked to ends the process.
#include "actors/shell/vital_parts.hpp"

#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/transport.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/runtime/node/lone_node.hpp"

#include <caf/actor_registry.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/local_actor.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <condition_variable>
#include <mutex>
#include <thread>

namespace vital_parts_test {

namespace {

using namespace quorate;
using namespace std::chrono_literals;

constexpr auto patience = 20s;

/// What was said to be fatal.
struct last_lines {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::string> heard;

  [[nodiscard]] auto hear() {
    return [this](const std::string& message) {
      {
        const std::lock_guard lock{mutex};
        heard.push_back(message);
      }
      changed.notify_all();
    };
  }
  bool wait(std::string_view part) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, patience, [&] {
      return std::ranges::any_of(heard, [&](const auto& m) { return m.find(part) != m.npos; });
    });
  }
  std::size_t count() {
    const std::lock_guard lock{mutex};
    return heard.size();
  }
};

/// One node that is a cluster of its own.
struct lone_node {
  lone_node() {
    static const auto registered = [] {
      register_messages();
      transport::register_messages();
      return true;
    }();
    REQUIRE(registered);
    transport::load(config, 120s);
    system = std::make_unique<caf::actor_system>(config);
    auto h = quorate::testing::lone_node_setup();
    links = h.links;

    transport_setup t;
    t.cluster = "lone";
    t.self = {node_id{1}, "n1", "127.0.0.1", quorate::testing::free_ports(1).at(0)};
    t.disk = disk_id{1};
    t.boot = boot_id{1};
    t.links = links;
    t.log = [](severity, const std::string&) {};
    t.fatal = words.hear();
    network = std::make_unique<transport>(*system, std::move(t));
    REQUIRE_FALSE(network->start());

    h.fatal = words.hear();
    h.replies.add(edge_id{0},
                  [](std::vector<client_reply>) { throw std::runtime_error{"the gateway's exception"}; });
    host = std::make_unique<node_host>(*system, std::move(h));
  }
  ~lone_node() { stop(); }

  void stop() {
    network->stop();
    host->stop();
  }
  [[nodiscard]] caf::strong_actor_ptr find(role_kind role) const {
    for (const auto& [address, handle] : links->own().handles())
      if (address.role == role)
        return handle;
    return nullptr;
  }
  bool await(role_kind role) const {
    for (const auto until = std::chrono::steady_clock::now() + patience;
         std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(5ms))
      if (find(role))
        return true;
    return false;
  }
  /// The peer handshake actor: what is published is registered, a little later.
  [[nodiscard]] caf::strong_actor_ptr handshake() const {
    for (const auto until = std::chrono::steady_clock::now() + patience;
         std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(5ms))
      for (caf::actor_id id = 1; id < 200; ++id)
        if (auto found = system->registry().get(id))
          if (const auto* local = dynamic_cast<caf::local_actor*>(found->get());
              local && std::string_view{local->name()} == "peer_handshake")
            return found;
    return nullptr;
  }

  last_lines words;
  caf::actor_system_config config;
  std::unique_ptr<caf::actor_system> system;
  std::shared_ptr<quorate::links> links;
  std::unique_ptr<transport> network;
  std::unique_ptr<node_host> host;
};

void kill(const caf::strong_actor_ptr& part) {
  REQUIRE(part);
  caf::anon_send_exit(caf::actor_cast<caf::actor>(part), caf::exit_reason::kill);
}

TEST_CASE("a role that ends without having been asked to is fatal, with its name") {
  for (const auto role :
       {role_kind::node, role_kind::gateway, role_kind::client_service, role_kind::edge, role_kind::replica,
        role_kind::reader, role_kind::sync, role_kind::founding, role_kind::membership, role_kind::balancer,
        role_kind::proposer, role_kind::acceptor, role_kind::learner}) {
    CAPTURE(to_string(role));
    lone_node n;
    // They start one after the other.
    REQUIRE(n.await(role));
    CHECK(n.words.count() == 0);
    kill(n.find(role));
    CHECK(n.words.wait(std::string{to_string(role)} + (role == role_kind::node ? "" : " g0 e0") +
                       " exited unexpectedly: "));
  }
}

TEST_CASE("so is the peer handshake actor") {
  lone_node n;
  kill(n.handshake());
  CHECK(n.words.wait("peer handshake exited unexpectedly: "));
}

TEST_CASE("an exception in a part is an end of it") {
  lone_node n;
  REQUIRE(n.await(role_kind::learner));
  caf::anon_send(caf::actor_cast<caf::actor>(n.find(role_kind::gateway)), origin{},
                 client_replies{{{token{1}, errc::ok, {}}}});
  CHECK(n.words.wait("gateway g0 e0 exited unexpectedly: "));
}

TEST_CASE("a node that is told to stop says nothing of its parts") {
  lone_node n;
  REQUIRE(n.await(role_kind::learner));
  n.stop();
  CHECK(n.words.count() == 0);
}

}  // namespace

}  // namespace vital_parts_test
