// SPDX-License-Identifier: BSD-3-Clause
// One node as a process: node_runtime.
#pragma once

#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/command_line.hpp"
#include "runtime/framework/pools/instances/pool_definition.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/node/setup/registered_names.hpp"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/http_page.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "sync/registry.hpp"

#include <vector>

namespace quorate {

/// What a program of your own knows beside what is built in; a spec names it like that. samples/own_node is one.
struct program_parts {
  std::vector<machine_row> machines = {};
  std::vector<service_row> services = {};  ///< in clusters whose state machine is "services"
  std::vector<protocol> protocols = {};    ///< `register_messages` of each is called
  std::vector<balancer_policy> balancers = {};
  std::vector<http_page> pages = {};  ///< of the HTTP interface
  /// Results of quorate::replicate. With any, the node starts only if the cluster's machine is "services".
  std::vector<replicated_actor> actors = {};
  std::vector<sync::strategy> strategies = {};
  /// Results of quorate::make_pool and make_singleton, which need the machine "services" too.
  std::vector<pool_definition> pools = {};
};

/// Reads the command line, runs the node until SIGTERM or SIGINT, and returns the exit code. node_runtime is this without
/// parts. \pre begin_process (runtime/process_start.hpp) was called first; called once.
[[nodiscard]] int run_process(int argc, const char* const* argv, program_parts own = {});

}  // namespace quorate
