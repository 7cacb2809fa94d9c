// SPDX-License-Identifier: BSD-3-Clause
// A program without a node, whose TLS client is held by a global and is still used after `main`.
// Usage: global_client NODES, in a directory with admin's certificate. host_program runs it.
#include "quorate/remote_cluster.hpp"
#include "tests/host_program/counter.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/init_global_meta_objects.hpp>

namespace {

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): they are the subject of the test
caf::actor_system_config config;
std::unique_ptr<caf::actor_system> actors;
quorate::remote_options options;
std::unique_ptr<quorate::remote_cluster> client;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

const struct last_call {
  ~last_call() {  // NOLINT(bugprone-exception-escape): that fails the test
    if (!client)
      return;
    host::add(*client);
    // Needs a new TLS connection, as a reconnect does.
    client = std::make_unique<quorate::remote_cluster>(*actors, options);
    host::add(*client);
  }
} at_exit;

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2)
    return 2;
  caf::init_global_meta_objects<caf::id_block::host>();
  config.set("caf.scheduler.policy", "sharing");
  actors = std::make_unique<caf::actor_system>(config);
  options = {.nodes = argv[1],
             .cluster = "host",
             .identity = "./admin",
             .handles = {.timeout = std::chrono::seconds{60}}};
  client = std::make_unique<quorate::remote_cluster>(*actors, options);
  host::add(*client);
  return 0;
} catch (const std::exception& error) {
  std::cout << error.what();
  return 1;
}
