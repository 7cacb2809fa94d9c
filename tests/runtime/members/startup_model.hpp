// SPDX-License-Identifier: BSD-3-Clause
// A model of nodes that start, stop, lose and regain volumes, and are recovered and scaled by a careless operator.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace quorate::testing::startup_model {

/// Each mutant replaces one of the product's decisions with a faulty one.
enum class mutant : std::uint8_t {
  none,
  later_history_always_wins,
  discovery_adopts_later_history,
  restore_checks_only_before_download,
  force_asks_nobody,
  flags_are_never_spent,
  flags_are_spent_late,
  later_history_never_stops,
  fences_stay,
  unknown_peers_are_refused,
  any_peer_is_let_in,
  one_count_removes_nodes,
  replaced_volume_stays_out,
  return_ends_by_the_clock,
  loading_peers_count_as_lost,
};

/// Returns the first rule that the run breaks, or an empty string. Counts what has happened in `events`.
[[nodiscard]] std::string run(std::uint64_t seed, mutant fault, std::map<std::string, int>& events);

}  // namespace quorate::testing::startup_model
