// SPDX-License-Identifier: BSD-3-Clause
// Roles whose state is damaged: each role's own invariants must see it.
#pragma once

#include "actors/role_host.hpp"
#include "protocols/barriers.hpp"
#include "protocols/command_queue.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/simulation/replay_mutants.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <memory>
#include <vector>

namespace quorate::testing {

/// The first element for which `wanted` holds, or null.
template <class Container, class F>
[[nodiscard]] auto* first(Container& all, F wanted) {
  for (auto& one : all)
    if (wanted(one))
      return &one;
  return static_cast<decltype(&*all.begin())>(nullptr);
}

template <>
struct spoil<command_queue> {
  static bool miscount(command_queue& q) { return ++q.bytes_, true; }
};

template <>
struct spoil<open_barriers> {
  static bool skip_answers(open_barriers& b) {
    auto* open = first(b.list_, [](auto& one) { return !one.second.target; });
    return open != nullptr && (open->second.target = open->second.highest = 1'000'000, true);
  }
};

/// Damages a role of class `R` as soon as `damage` finds something to damage: it returns whether it has.
template <class R, bool (*damage)(R&)>
defect damaged() {
  return {.state = [done = std::make_shared<bool>(false)](any_role& whole) {
    // A role of this kind may be of another class, as the seed has it.
    if (auto* host = dynamic_cast<role_host<R>*>(&whole); host != nullptr && !*done)
      *done = damage(host->role());
  }};
}

/// Damage, and words of the message with which the role's invariants must report it.
struct harm {
  std::string_view name;
  defect (*defects)();
  std::string_view words;
  void (*shape)(scenario&) = nullptr;
};

template <class R, bool (*damage)(R&)>
harm harm_to(std::string_view name, std::string_view words, void (*shape)(scenario&) = nullptr) {
  return {name, &damaged<R, damage>, words, shape};
}

/// Each is to be seen by a role of this kind, at the very step.
inline void see_all(role_kind role, const std::vector<harm>& table, const protocol& ordering) {
  std::vector<mutant> planted;
  planted.reserve(table.size());
  for (const auto& h : table)
    planted.push_back({.name = h.name,
                       .expected = "ensure",
                       .role = role,
                       .defects = h.defects,
                       .plant = [](options& how) { how.verify_every = 1; },
                       .shape = h.shape});
  const auto captures = replay_mutants(planted, ordering, 200);
  for (std::size_t i = 0; i < captures.size(); ++i) {
    std::printf("%s\n", text(captures[i]).c_str());
    CHECK_MESSAGE(captures[i].as_expected(), text(captures[i]));
    CHECK_MESSAGE(captures[i].failure.find(table[i].words) != std::string::npos, captures[i].failure);
  }
}

}  // namespace quorate::testing
