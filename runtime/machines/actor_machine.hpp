// SPDX-License-Identifier: BSD-3-Clause
// The state machine of a cluster with replicated actors.
#pragma once

#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/machines/machines.hpp"

#include <span>
#include <string_view>
#include <vector>

namespace quorate {

class program_schema;

/// The value of cluster_spec::machine. It does not depend on the actors, so a running cluster can gain some.
inline constexpr std::string_view actor_machine_name = "services";

/// Returns a factory for a machine with the log, the key-value store and these actors. Pass it as
/// local_options::make_machine or to node_of_spec. The actors are not registered anywhere else.
/// \pre check_actors(actors) succeeds
[[nodiscard]] machine_factory actor_machine(std::vector<replicated_actor> actors);
/// The same with custom services.
[[nodiscard]] machine_factory actor_machine(std::vector<replicated_actor> actors,
                                            std::vector<service_row> custom);
/// The same for one of several factories of a node, which share their meters. \pre there is one per actor
[[nodiscard]] machine_factory actor_machine(std::vector<replicated_actor> actors,
                                            std::vector<service_row> custom,
                                            std::shared_ptr<actor_meters> meters);

/// Returns the actors of a machine that `actor_machine` made, and none for any other.
[[nodiscard]] std::span<const replicated_actor> actors_of(const state_machine& machine);
/// Their types; null if `machine` is none of those.
[[nodiscard]] const program_schema* schema_of(const state_machine& machine);
/// Returns their meters, or null for any other machine. All machines of one factory share them.
[[nodiscard]] actor_meters* meters_of(const state_machine& machine);

/// Gives the built-in machine "services" these actors. Only for `run_process`, which owns its process.
[[nodiscard]] status set_process_actors(std::vector<replicated_actor> actors);

}  // namespace quorate
