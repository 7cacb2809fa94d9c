// SPDX-License-Identifier: BSD-3-Clause
// The automatic replacement of lost disks in a simulated cluster.
#include "protocols/registry.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/sim/cluster.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::replace_empty_test {

namespace {

constexpr duration wiped_at = 2s;
constexpr duration silence = 1s;

struct experiment {
  std::size_t members = 3;
  std::vector<std::size_t> wiped;                  ///< positions, from 0
  std::optional<std::size_t> down = std::nullopt;  ///< from the same moment, for 4 s
  duration waits = silence;
  bool skips_guard = false;  ///< a mutant
};

struct observations {
  report result;
  std::optional<time_point> first_admission;
  std::set<std::uint64_t> clusters;
  std::ptrdiff_t replaced = 0;
  int successors_at_once = 0;
};

void note_record(const wire::Epoch& record, std::size_t founders, time_point now, observations& seen) {
  if (record.observers_size() > 0 && !seen.first_admission)
    seen.first_admission = now;
  seen.successors_at_once = std::max(seen.successors_at_once, record.observers_size());
  seen.replaced =
      std::max(seen.replaced,
               std::ranges::count_if(record.members(), [&](const auto& m) { return m.id() > founders; }));
}

observations observe(const experiment& what, std::uint64_t seed) {
  auto plan = quiet_scenario(seed, 0, what.down ? 10 : 2, 9s);
  plan.members = what.members;
  plan.clients.think_max = 1s;
  plan.shards.sleep_after = 300ms;
  plan.network.loss = seed % 2 == 0 ? 0 : 3;
  plan.timings.replace_empty_after = what.waits;
  if (what.wiped.size() > 1)
    plan.keyspaces.front().replicas = static_cast<std::uint32_t>(what.members);
  if (what.down)
    add_fault(plan, wiped_at, fault_kind::crash, {static_cast<std::uint32_t>(*what.down + 1)}, 4s);
  observations seen;
  const event_queue* events = nullptr;
  options how;
  how.drive = [&](cluster& nodes, sim_context& around) {
    events = &around.events;
    for (const auto i : what.wiped) {
      around.events.at(wiped_at, [&nodes, i] { nodes.node(i).wipe(); });
      around.events.at(wiped_at + 50ms, [&nodes, i] { nodes.node(i).start(); });
    }
  };
  const auto watch = [&](std::vector<effect>& list) {
    change<founded>(list, [&](const founded& one) { seen.clusters.insert(one.cluster); });
    change<record_changed>(
        list, [&](const auto& now) { note_record(now.record, what.members, events->now(), seen); });
    change<epoch_began>(list,
                        [&](const auto& now) { note_record(now.record, what.members, events->now(), seen); });
    change<change_requests>(
        list, [&](change_requests& asked) { asked.list.front().what.force = what.skips_guard; });
  };
  how.mutants.replace_role = [&](std::unique_ptr<any_role> role, const role_identity& who) {
    if (who.at.group == group_id{0})
      role = std::make_unique<faulty_role>(std::move(role), defect{watch});
    return role;
  };
  seen.result = run(plan, all_protocols()[seed % all_protocols().size()], how);
  return seen;
}

std::uint64_t seed_count() {
  const auto wanted = run_options_of_environment();
  return wanted.counted ? wanted.seeds : seeds_for_tier(30, 10);
}

TEST_CASE("replace_empty: a new disk takes its place once the old one has been silent") {
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    const auto seen = observe({3, {seed % 7 % 3}}, seed);
    CHECK_MESSAGE(seen.result.ok, "seed " << seed << ": " << seen.result.failure);
    CHECK(seen.replaced == 1);
    CHECK((seen.first_admission >= wiped_at + silence));
  }
  CHECK(observe({.wiped = {0}, .waits = 0s}, 1).replaced == 0);
}

TEST_CASE("replace_empty: two lost disks of five are replaced one after the other") {
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    const auto seen = observe({5, {seed % 4, 4}}, seed);
    CHECK_MESSAGE(seen.result.ok, "seed " << seed << ": " << seen.result.failure);
    CHECK(seen.replaced == 2);
    CHECK(seen.successors_at_once == 1);
  }
}

TEST_CASE("replace_empty: the old disk keeps its place while a shard has no majority without it") {
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    const auto seen = observe({5, {4}, 3}, seed);
    CHECK_MESSAGE(seen.result.ok, "seed " << seed << ": " << seen.result.failure);
    CHECK(seen.replaced == 1);
    CHECK((seen.first_admission >= wiped_at + 4s));
  }
  CHECK((observe({5, {4}, 3, silence, true}, 2).first_admission.value_or(1h) < wiped_at + 4s));
}

TEST_CASE("replace_empty: a lost majority stays lost, and no second cluster forms") {
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    const auto seen = observe({3, {seed % 2, 2}}, seed);
    CHECK((seen.result.simulated >= 9s));
    CHECK(!seen.first_admission);
    CHECK(seen.clusters.size() == 1);
  }
}

}  // namespace

}  // namespace quorate::testing::replace_empty_test
