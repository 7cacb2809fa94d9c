// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulation/replay_mutants.hpp"

#include "tests/known_seeds.hpp"
#include "tests/tier.hpp"

namespace quorate::testing {

std::vector<capture> replay_mutants(std::span<const mutant> table, const protocol& ordering,
                                    std::uint64_t seeds_max) {
  const auto key_of = [&](const mutant& m) {
    return ordering.name + " " + std::string{to_string(m.role)} + ": " + std::string{m.name};
  };
  std::vector<mutant> replayed{table.begin(), table.end()};
  for (auto& m : replayed)
    m.first = known_seed(key_of(m)).value_or(m.first);
  auto results = seed_search() ? std::vector<capture>(table.size()) : hunt(replayed, ordering, 1);

  std::vector<mutant> missed;
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < table.size(); ++i)
    if (!results[i].as_expected()) {
      missed.push_back(table[i]);
      positions.push_back(i);
    }
  const auto searched = hunt(missed, ordering, seeds_max);
  for (std::size_t i = 0; i < searched.size(); ++i) {
    const auto& found = results[positions[i]] = searched[i];
    if (found.as_expected() && found.seeds > 0)
      record_seed(key_of(missed[i]), found.first + found.seeds - 1);
  }
  return results;
}

}  // namespace quorate::testing
