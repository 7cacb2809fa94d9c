// SPDX-License-Identifier: BSD-3-Clause
// Bugs planted in the sharding roles.
#pragma once

#include "tests/harness/sim/simulator.hpp"

#include <span>

namespace quorate::testing {

struct shard_mutant {
  std::string_view name;
  std::string_view expected;  ///< the check that must catch it
  void (*plant)(options&);
  scenario (*shape)(std::uint64_t seed);  ///< a scenario in which the bug has a chance
};

[[nodiscard]] std::span<const shard_mutant> shard_mutants();

/// Scenarios for the mutants. Without a mutant, all of them must pass.
namespace shard_shapes {

[[nodiscard]] scenario lossy_traffic(std::uint64_t seed);
[[nodiscard]] scenario restarts(std::uint64_t seed);
[[nodiscard]] scenario resizing(std::uint64_t seed);
[[nodiscard]] scenario resizing_with_late_maps(std::uint64_t seed);
[[nodiscard]] scenario resizing_with_crashes(std::uint64_t seed);
[[nodiscard]] scenario wandering_replica(std::uint64_t seed);
[[nodiscard]] scenario moves_by_snapshot(std::uint64_t seed);
[[nodiscard]] scenario moves_while_idle(std::uint64_t seed);
[[nodiscard]] scenario grows_while_idle(std::uint64_t seed);
[[nodiscard]] scenario dead_node(std::uint64_t seed);
[[nodiscard]] scenario dead_node_removed(std::uint64_t seed);
[[nodiscard]] scenario dropping(std::uint64_t seed);
[[nodiscard]] scenario shrinking_on_slow_disks(std::uint64_t seed);
[[nodiscard]] scenario dropping_with_crashes(std::uint64_t seed);
[[nodiscard]] scenario restoring(std::uint64_t seed);
[[nodiscard]] scenario revoking(std::uint64_t seed);

}  // namespace shard_shapes

}  // namespace quorate::testing
