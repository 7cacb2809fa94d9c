// SPDX-License-Identifier: BSD-3-Clause
// The policy and the strategy conform, and all three plug-ins run in clusters in memory.
#define DOCTEST_CONFIG_IMPLEMENT
#include "plugins.hpp"

#include <quorate/conformance.hpp>

#include <caf/init_global_meta_objects.hpp>
#include <doctest/doctest.h>
#include <quorate/quorate.hpp>
#include <quorate/test_cluster.hpp>

// The second ID is the first one of the protocol.
CAF_BEGIN_TYPE_ID_BLOCK(colliding, first_custom_type_id + 999)
CAF_ADD_ATOM(colliding, harmless_atom)
CAF_ADD_ATOM(colliding, colliding_atom)
CAF_END_TYPE_ID_BLOCK(colliding)

using namespace quorate;

namespace {

template <class Options>
Options with_plugins(const std::string& keyspace = "") {
  return {.protocol = "afternoon",
          .handles = {.timeout = std::chrono::seconds{60}, .keyspace = keyspace},
          .shards = 1,
          .balancer = "spill",
          .sync = "paced",
          .sync_options = {{"kib_per_second", "4096"}}};
}

void write_while_nodes_restart(cluster& nodes) {
  for (int node = 1; node <= 3; ++node) {
    REQUIRE(static_cast<bool>(nodes.call(nodes.kv(), kv_put{"key", ""})));
    if (node > 1)
      nodes.restart(node - 1);
    nodes.crash(node);
  }
  const auto found = nodes.call(nodes.kv(), kv_get{"key"});
  CHECK((found && found->item && found->item->version == 3));
}

template <class Plugin>
Plugin renamed(Plugin plugin) {
  plugin.name = "other";
  return plugin;
}

bool says(const status& failed, const std::string& words) {
  return failed && failed->message.find(words) != std::string::npos;
}

status start_with(const test_options& options) try {
  const test_cluster nodes{options};
  return {};
} catch (const std::invalid_argument& error) {
  return failure{errc::bad_config, error.what()};
}

}  // namespace

TEST_CASE("the policy and the strategy conform") {
  for (const auto& line : testing::conformance(afternoon::spill_policy()))
    FAIL_CHECK(line);
  for (const auto& line : testing::conformance(afternoon::paced_strategy()))
    FAIL_CHECK(line);
}

TEST_CASE("a name or a type ID in use is refused, and so is a late registration") {
  CHECK(says(add_protocol(afternoon::plug()), "\"afternoon\": the name"));
  CHECK(says(add_balancer(afternoon::spill_policy()), "\"spill\": the name"));
  CHECK(says(add_strategy(afternoon::paced_strategy()), "\"paced\": the name"));
  auto colliding = renamed(afternoon::plug());
  colliding.register_messages = [] { caf::init_global_meta_objects<caf::id_block::colliding>(); };
  CHECK(says(add_protocol(colliding), "the CAF type ID 1200"));
  CHECK(caf::query_type_name(caf::type_id_v<harmless_atom>).empty());
  {
    // Speed-independent: no actor runs.
    caf::actor_system_config config;
    const caf::actor_system system{config};
    CHECK(says(add_protocol(colliding), "an actor system exists"));
  }
  {
    const test_cluster nodes{test_options{}};
    CHECK(says(add_protocol(renamed(afternoon::plug())), "a node is running"));
    CHECK(says(add_balancer(renamed(afternoon::spill_policy())), "a node is running"));
    CHECK(says(add_strategy(renamed(afternoon::paced_strategy())), "a node is running"));
  }
  CHECK(says(add_protocol(colliding), "type ID"));
  CHECK(!add_protocol(renamed(afternoon::plug())));
}

TEST_CASE("a missing plug-in or a wrong option is named") {
  const std::map<std::string, std::string> wrong{{"absent", "1"}};
  CHECK(says(start_with({.protocol = "absent"}), "protocol is \"absent\""));
  CHECK(says(start_with({.balancer = "absent"}), "balancer \"absent\""));
  CHECK(says(start_with({.sync = "absent"}), "strategy \"absent\""));
  CHECK(says(start_with({.protocol = "afternoon", .protocol_options = wrong}), "absent"));
  CHECK(says(start_with({.balancer = "spill", .balancer_options = wrong}), "spill"));
  CHECK(says(start_with({.sync = "paced", .sync_options = wrong}), "paced"));
}

TEST_CASE("a test_cluster runs the plug-ins, also in a keyspace") {
  for (const auto* keyspace : {"", "users"}) {
    test_cluster nodes{with_plugins<test_options>(keyspace)};
    write_while_nodes_restart(nodes);
  }
}

TEST_CASE("a cluster with threads runs the plug-ins") {
  // Speed-independent: each call waits for its response.
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  caf::actor_system system{config};
  cluster nodes{system, with_plugins<cluster_options>()};
  write_while_nodes_restart(nodes);
}

int main(int argc, char** argv) try {
  afternoon::add_plugins();
  return doctest::Context{argc, argv}.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 2;
}
