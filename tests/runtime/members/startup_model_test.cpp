// SPDX-License-Identifier: BSD-3-Clause
// The rules of docs/operations/recovery.md, by their numbers: 1, no data is given up unasked; 2, a running majority serves; 3, one node's
// file does not change the membership; 4, a slow start does not change which history serves.
#include "tests/runtime/members/startup_model.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::startup_model {

TEST_CASE("startup model: no order of starts, lost volumes and leftover flags breaks a rule") {
  std::map<std::string, int> events;
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(20'000); ++seed) {
    CAPTURE(seed);
    REQUIRE(run(seed, mutant::none, events) == "");
  }
  for (const std::string event :
       {"adopted", "fence lifted", "fenced at start", "forced once", "overruled", "refused", "removed",
        "restore", "restore-if-empty", "set aside", "superseded"}) {
    CAPTURE(event);
    CHECK(events[event] > 0);
  }
}

TEST_CASE("startup model: each faulty decision breaks its rule") {
  const std::multimap<mutant, std::string> expected{
      {mutant::later_history_always_wins, "1: a serving majority is overruled"},
      {mutant::later_history_always_wins, "1: an automatic restore stops a node with data"},
      {mutant::discovery_adopts_later_history, "1: data is given up unasked"},
      {mutant::flags_are_never_spent, "1: data is given up unasked"},
      {mutant::flags_are_never_spent, "1: a forgotten flag forces a recovery"},
      {mutant::flags_are_spent_late, "1: a flag that was found needless forces a recovery"},
      {mutant::restore_checks_only_before_download, "1: a history is begun beside a serving majority"},
      {mutant::force_asks_nobody, "1: a history is begun beside a serving majority"},
      {mutant::later_history_never_stops, "1: a needless recovery goes on serving"},
      {mutant::unknown_peers_are_refused, "2: a running majority does not serve"},
      {mutant::fences_stay, "2: two histories stop each other"},
      {mutant::any_peer_is_let_in, "2: a removed node is let in"},
      {mutant::one_count_removes_nodes, "3: a minority's files remove a node"},
      {mutant::replaced_volume_stays_out, "3: a replaced volume stays out"},
      {mutant::return_ends_by_the_clock, "4: a node that returns overrules the recovery"},
      {mutant::loading_peers_count_as_lost, "4: a recovery does not wait for a slow majority"},
  };
  constexpr std::uint64_t seeds_max = 20'000;
  std::map<std::string, int> events;
  for (const auto& one : expected) {
    std::uint64_t seed = 1;
    while (seed < seeds_max && run(seed, one.first, events) != one.second)
      ++seed;
    CAPTURE(one.second);
    CHECK(seed < seeds_max);
  }
}

}  // namespace quorate::testing::startup_model
