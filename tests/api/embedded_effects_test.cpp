// SPDX-License-Identifier: BSD-3-Clause
// Actors' effects on durable nodes.
#include "quorate/node.hpp"
#include "quorate/remote_cluster.hpp"
#include "tests/api/effects_bank.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/runtime/server/disk_faults.hpp"

#include <caf/actor_system_config.hpp>
#include <doctest/doctest.h>

namespace api_test::effects {

TEST_CASE("timers, messages and events survive a restart of all durable nodes, and serve a remote client") {
  const quorate::testing::temporary_directory directory;
  const auto ports = quorate::testing::free_ports(6);
  quorate::cluster_spec spec;
  spec.name = "effects";
  spec.keyspaces.push_back({"accounts", 2, 3, "services"});
  for (std::size_t i = 0; i < 3; ++i)
    spec.nodes.push_back({"n" + std::to_string(i + 1), "127.0.0.1", ports[2 * i], {}, ports[2 * i + 1], {}});
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  std::vector<std::unique_ptr<quorate::embedded_node>> nodes;
  const auto restart = [&] {
    nodes.clear();
    for (const auto& node : spec.nodes)
      nodes.push_back(std::make_unique<quorate::embedded_node>(
          system, spec,
          quorate::node_options{
              .name = node.name, .data_dir = directory / node.name, .handles = {.timeout = 60s}},
          bank_actor(), quorate::replicate<ledger, Record>("ledger")));
  };
  restart();
  // The keyspace does not exist yet, so the first request waits for it.
  for (auto i = 0; i < 10; ++i) {
    const Transfer transfer{"t" + std::to_string(i), "k" + std::to_string(i % 4), 1, i % 2 * 1'000LL};
    const auto done = nodes[0]->call(nodes[0]->actor<bank>("bank"), transfer);
    REQUIRE_MESSAGE(done, quorate::error_message(done.error()));
  }
  restart();
  quorate::remote_cluster remote{
      system,
      {.nodes = "127.0.0.1:" + std::to_string(ports[0]), .cluster = spec.name, .handles = {.timeout = 60s}}};
  const caf::scoped_actor worker{system};
  REQUIRE((remote.consume<bank, Credit>("bank", "audit", caf::actor{worker})));
  std::set<std::string> payers;
  for (auto late = false; payers.size() < 10 && !late;)
    worker->receive([&](const Credit& credit, const quorate::event_info&) { payers.insert(credit.from); },
                    caf::after(60s) >> [&] { late = true; });
  CHECK(payers.size() == 10);
  CHECK(quorate::testing::eventually(
      [&] { return remote.call(remote.actor<ledger>("ledger"), Record{0}) == 10; }));
}

}  // namespace api_test::effects
