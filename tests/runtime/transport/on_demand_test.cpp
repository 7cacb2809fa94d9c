// SPDX-License-Identifier: BSD-3-Clause
// Connections that are opened for a message and closed when idle.
#include "actors/shell/shell.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/transport.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <atomic>
#include <mutex>
#include <thread>

namespace quorate::testing::on_demand_test {

namespace {

using namespace std::chrono_literals;

constexpr role_address service = lasting_role(role_kind::shard_service);
constexpr role_address shard_replica = lasting_role(role_kind::replica, group_id{7});

template <class Reached>
bool eventually(Reached reached) {
  const auto deadline = std::chrono::steady_clock::now() + 20s;
  while (!reached() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(2ms);
  return reached();
}

/// A transport with one on-demand peer, and an actor that counts the messages for a role and for a relay.
struct demand_node {
  demand_node(const transport_peer& self, transport_peer other, duration idle_timeout) : peer(other.id) {
    static std::once_flag registered;
    std::call_once(registered, [] {
      register_messages();
      transport::register_messages();
    });
    config.set("caf.scheduler.policy", "sharing");
    config.set("caf.scheduler.max-threads", 1);
    transport::load(config, 120s);
    system = std::make_unique<caf::actor_system>(config);
    all_links = std::make_shared<links>(self.id, std::vector{self.id, peer}, 1 << 20);
    other.policy = connection_policy::on_demand;
    transport_setup setup;
    setup.cluster = "c";
    setup.self = self;
    setup.disk = disk_id{self.id.value};
    setup.boot = boot_id{1};
    setup.others = {std::move(other)};
    setup.links = all_links;
    setup.log = [](severity, const std::string&) {};
    setup.idle_timeout = idle_timeout;
    network = std::make_unique<transport>(*system, std::move(setup));
    role = system->spawn([count = received](caf::event_based_actor*) -> caf::behavior {
      return {[count](const origin&, const submission&) { ++*count; }};
    });
    for (const auto& address : {service, relay_address(role_kind::replica)})
      network->published(address, caf::actor_cast<caf::strong_actor_ptr>(role));
    REQUIRE_FALSE(network->start());
  }
  ~demand_node() {
    network->stop();
    caf::anon_send_exit(role, caf::exit_reason::user_shutdown);
  }
  demand_node(const demand_node&) = delete;
  demand_node& operator=(const demand_node&) = delete;

  /// As a role's shell does without a handle. The message is dated ahead, so that it outlasts a busy machine.
  void send(const role_address& to) const {
    all_links->find(peer)->hold(to, nullptr, caf::make_message(origin{}, submission{}), 1,
                                account_now() + 1h);
    all_links->connect_soon(peer);
  }
  [[nodiscard]] bool is_connected() const { return !network->connected().empty(); }

  node_id peer;
  std::shared_ptr<std::atomic<int>> received = std::make_shared<std::atomic<int>>(0);
  caf::actor_system_config config;
  std::unique_ptr<caf::actor_system> system;
  std::shared_ptr<links> all_links;
  std::unique_ptr<transport> network;
  caf::actor role;
};

struct demand_pair {
  explicit demand_pair(duration idle_timeout)
      : ports(free_ports(2)), first{node_id{1}, "n1", "127.0.0.1", ports.at(0)}, second{node_id{2}, "n2",
                                                                                        "127.0.0.1",
                                                                                        ports.at(1)},
        lower(first, second, idle_timeout), higher(second, first, idle_timeout) {}

  std::vector<std::uint16_t> ports;
  transport_peer first;
  transport_peer second;
  demand_node lower;
  demand_node higher;
};

}  // namespace

TEST_CASE("on demand: the first message opens a connection, which closes when idle and opens again") {
  const demand_pair nodes{1s};
  CHECK_FALSE(nodes.lower.is_connected());
  nodes.higher.send(service);
  nodes.higher.send(shard_replica);
  CHECK(eventually([&] { return *nodes.lower.received == 2; }));
  REQUIRE(eventually([&] { return !nodes.lower.is_connected() && !nodes.higher.is_connected(); }));
  CHECK(nodes.higher.all_links->find(node_id{1})->handles().empty());

  // CAF may still discard handles of the new connection, so this sender repeats its message, as roles do.
  CHECK(eventually([&] {
    nodes.lower.send(service);
    return *nodes.higher.received > 0;
  }));
}

TEST_CASE("on demand: a connection that is in use stays open") {
  const demand_pair nodes{2s};
  nodes.lower.send(service);
  REQUIRE(eventually([&] { return *nodes.higher.received == 1; }));
  const auto handle = nodes.lower.all_links->find(node_id{2})->find(service);
  // Only one end receives, and the other sees its acknowledgements.
  for (const auto end = std::chrono::steady_clock::now() + 2700ms; std::chrono::steady_clock::now() < end;) {
    nodes.higher.all_links->received(node_id{1}, 100);
    std::this_thread::sleep_for(5ms);
  }
  CHECK(handle != nullptr);
  CHECK(nodes.lower.all_links->find(node_id{2})->find(service) == handle);
}

TEST_CASE("on demand: two nodes that dial each other at once get connected") {
  const demand_pair nodes{60s};
  CHECK(eventually([&] {
    nodes.lower.send(service);
    nodes.higher.send(service);
    return *nodes.lower.received > 0 && *nodes.higher.received > 0;
  }));
}

}  // namespace quorate::testing::on_demand_test
