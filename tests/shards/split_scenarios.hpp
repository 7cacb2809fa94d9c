// SPDX-License-Identifier: BSD-3-Clause
// Scenarios in which a keyspace splits, and what their tests share.
#pragma once

#include "protocols/registry.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "tests/harness/checks/shard_checks.hpp"
#include "tests/harness/sim/cluster.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/shards/quiet_scenario.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::live_split {

inline constexpr duration split_at = 1500ms;

[[nodiscard]] inline const protocol& protocol_of(std::uint64_t seed) {
  return all_protocols()[seed % all_protocols().size()];
}

/// The keyspace "k" grows from `from` to `to` shards on three nodes under load, without faults.
[[nodiscard]] inline scenario quiet_split(std::uint64_t seed, std::uint32_t from, std::uint32_t to,
                                          duration lasts = 2500ms) {
  auto plan = quiet_scenario(seed, 0, from, lasts);
  plan.clients.think_max = 40ms;
  plan.clients.reads = 30;
  plan.shards.sleep_after = 300ms;
  plan.shards.idle_for = 100ms;
  plan.converge_within = 20s;
  plan.subscribers = 2;
  add_fault(plan, split_at, fault_kind::split_keyspace, {1}, {}, to);
  return plan;
}

/// A seed's faults, moves, drops and changes, with splits among them.
[[nodiscard]] inline scenario any_split(std::uint64_t seed) {
  const auto name = protocol_of(seed).name;
  auto plan = scenario::from_seed(seed, name);
  if (seed % 4 == 0)
    draw_shard_changes(plan);
  else
    plan = short_shard_scenario(seed, name);
  draw_splits(plan);
  return plan;
}

[[nodiscard]] inline options traced(options how = {}) {
  how.trace = run_options_of_environment().steps ? stdout : nullptr;
  return how;
}

/// Calls `act` within 200 us after the rare event "split: EVENT" has first happened.
inline void at_event(sim_context& around, const std::string& event, const std::function<void()>& act) {
  if (around.rare.contains("split: " + event))
    return act();
  const auto wait = std::max<duration>(200us, split_at - around.events.now());
  around.events.after(wait, [&around, event, act] { at_event(around, event, act); });
}

/// Gives each start of a role of this kind a new defect. Of the roles that every group has, only the shards' get one.
inline void plant(options& how, role_kind kind, const std::function<defect(const role_identity&)>& make) {
  how.mutants.replace_role = [kind, make](std::unique_ptr<any_role> whole,
                                          const role_identity& who) -> std::unique_ptr<any_role> {
    if (whole->kind() != kind || (!lives_in_process(kind) && who.at.group == group_id{0}))
      return whole;
    return std::make_unique<faulty_role>(std::move(whole), make(who));
  };
}

/// Runs the scenario with each protocol, or with the one of its seed if that is not 0. Returns the reports that are ok.
inline std::vector<report> run_directed(scenario plan, const options& how = {}) {
  const auto wanted = run_options_of_environment();
  std::vector<report> reports;
  if (wanted.one_run())
    return reports;
  const auto protocols =
      plan.seed == 0 || !wanted.protocol.empty() ? wanted.protocols() : std::vector{protocol_of(plan.seed)};
  plan.seed += wanted.first;
  for (const auto& ordering : protocols) {
    auto result = run(plan, ordering, traced(how));
    CHECK_MESSAGE(result.ok,
                  "QUORATE_PROTOCOL=" << ordering.name << ", seed " << plan.seed << ": " << result.failure);
    if (result.ok)
      reports.push_back(std::move(result));
  }
  return reports;
}

inline std::uint64_t times(const report& result, const std::string& event) {
  const auto found = result.rare.find("split: " + event);
  return found == result.rare.end() ? 0 : found->second;
}

inline std::size_t shards_at_end(const report& result) {
  return result.map->find("k")->shards.size();
}

/// Checks that each request from shortly before the split on has succeeded in time, unless it named an outdated count.
inline void check_served(const report& result, duration longest, node_id except = {}) {
  std::size_t count = 0;
  for (const auto& op : result.operations.list()) {
    if (op.shards.keyspace.empty() || op.invoked < split_at - 100ms || op.at == except ||
        (op.shards.part == shard_selector::scope::shard && op.code == errc::precondition_failed))
      continue;
    ++count;
    INFO("operation " << op.number << " on n" << op.at.value << " at " << op.invoked / 1ms << " ms, key "
                      << op.key);
    CHECK_MESSAGE(op.code == errc::ok, std::string{to_string(op.code)} << " " << op.result);
    // A request that names a child waits for its parent's turn.
    if (op.shards.part != shard_selector::scope::shard)
      CHECK((op.returned.value_or(op.invoked) - op.invoked) / 1ms <= longest / 1ms);
  }
  CHECK(count >= 50);
}

/// No parent with an even shard number gets its turn while `stuck` is set, until its node restarts.
inline void withhold_seals(options& how, const bool& stuck) {
  plant(how, role_kind::replica, [&stuck](const role_identity&) {
    return defect{nullptr, [&stuck](node_id&, box& message) {
                    change<shard_assignment>(message, [&](shard_assignment& assigned) {
                      assigned.may_seal = assigned.may_seal && !(stuck && assigned.row->shard() % 2 == 0);
                    });
                    return true;
                  }};
  });
}

/// Runs the seeds that the environment asks for, or else `usual` of them. Returns how often each rare path was taken.
inline std::map<std::string, std::uint64_t>
explore_splits(std::uint64_t usual, const std::function<report(std::uint64_t)>& run_seed) {
  const auto wanted = run_options_of_environment();
  exploration what;
  what.first = wanted.first;
  what.seeds = wanted.counted ? wanted.seeds : usual;
  what.workers = wanted.workers;
  what.stop_at_failure = !wanted.all;
  auto found = explore(what, [&](std::uint64_t seed, std::size_t) { return run_seed(seed); });
  for (const auto& one : found.failures)
    FAIL_CHECK(one.failure << "\nreplay this test with QUORATE_TRACE=steps QUORATE_SEEDS=1 QUORATE_FIRST="
                           << one.seed);
  return std::move(found.rare);
}

}  // namespace quorate::testing::live_split
