// SPDX-License-Identifier: BSD-3-Clause
// Consistent cuts in a simulated cluster.
#include "protocols/registry.hpp"
#include "runtime/replica/cut_query.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/shards/backup_operator.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::backup_cut_test {

namespace {

const protocol& protocol_of(std::uint64_t seed) {
  return all_protocols()[seed % all_protocols().size()];
}

report run_with_backups(const scenario& plan, const backup_operator::habits& habits,
                        defect (*of_replicas)() = nullptr) {
  options how;
  std::optional<backup_operator> backups;
  how.drive = [&](cluster& nodes, sim_context& around) { backups.emplace(nodes, around, habits); };
  if (of_replicas != nullptr)
    how.mutants.replace_role = [&](std::unique_ptr<any_role> role, const role_identity&) {
      if (role->kind() == role_kind::replica)
        role = std::make_unique<faulty_role>(std::move(role), of_replicas());
      return role;
    };
  return run(plan, protocol_of(plan.seed), how);
}

scenario calm(std::uint64_t seed) {
  auto plan = quiet_scenario(seed, 1, 2, 3s);
  plan.shards.group_0_calls = 20;
  plan.shards.sleep_after = 200ms;
  plan.execution_max = seed % 2 == 0 ? 0ms : 3ms;
  return plan;
}

/// Crashes, partitions, lost messages, snapshots and moves.
scenario stormy(std::uint64_t seed) {
  prng random{seed};
  auto plan = calm(seed);
  plan.faults_for = 4s;
  plan.settle = 3s;
  plan.network.loss = static_cast<double>(random.below(4));
  plan.clients.timeout_min = 10ms;
  plan.clients.timeout_max = 500ms;
  plan.timings.flush_every = 100ms;
  plan.log.entries_max = random.chance(50) ? 8 : 20'000;
  constexpr std::array kinds{fault_kind::crash, fault_kind::cut_off, fault_kind::freeze, fault_kind::deaf,
                             fault_kind::set_replicas};
  for (duration at = 1s; at < 3500ms; at += std::chrono::milliseconds{random.between(10, 1200)})
    add_fault(plan, at, kinds.at(random.below(kinds.size())),
              {static_cast<std::uint32_t>(random.between(1, 4))},
              std::chrono::milliseconds{random.between(10, 400)}, random.between(2, 4));
  return plan;
}

std::ptrdiff_t failed_writes(const report& result) {
  return std::ranges::count_if(result.operations.list(), [](const operation& op) {
    return op.kind == request_kind::write && op.invoked > 1500ms && op.returned && op.code != errc::ok;
  });
}

bool is_caught(std::string_view finding, const backup_operator::habits& habits,
               defect (*of_replicas)() = nullptr) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    const auto result = run_with_backups(calm(seed), habits, of_replicas);
    if (finding.empty() ? failed_writes(result) > 0 : result.failure.find(finding) != std::string::npos)
      return true;
  }
  return false;
}

defect read_a_later_state() {
  return {[latest = std::shared_ptr<const store_view>{}](std::vector<effect>& list) mutable {
    change<clock_moved>(list, [&](const clock_moved& now) { latest = now.view; });
    change<read_job>(list, [&](read_job& job) {
      if (latest && !job.list.empty() && cuts::page_query::of(job.list.front(), true))
        job.view = latest;
    });
  }};
}

defect forget_skipped_commands() {
  return {[seen = std::set<command_id>{}](std::vector<effect>& list) mutable {
    change<propose>(list, [&](propose& wanted) {
      std::erase_if(wanted.commands, [&](const command& c) {
        return c.kind == command_kind::machine && !seen.insert(c.id).second;
      });
    });
    drop<propose>(list, [](const propose& wanted) { return wanted.commands.empty(); });
  }};
}

defect seal_an_expired_hold() {
  return {[](std::vector<effect>& list) {
    change<propose>(list, [](propose& wanted) {
      auto& last = wanted.commands.back();
      cuts::Command step;
      if (last.kind != command_kind::cut || last.id.session != no_session ||
          !step.ParseFromString(std::string{last.body.view()}))
        return;
      step.set_step(cuts::Command::SEAL);
      last.body = payload{step.SerializeAsString()};
    });
  }};
}

defect never_end_a_hold() {
  return {[](std::vector<effect>& list) {
    drop<propose>(list, [](const propose& wanted) {
      return wanted.commands.back().kind == command_kind::cut &&
             wanted.commands.back().id.session == no_session;
    });
  }};
}

TEST_CASE("a backup shows one moment, under faults and beside other backups") {
  const auto wanted = run_options_of_environment();
  std::uint64_t backups = 0;
  const std::uint64_t seeds = wanted.counted ? wanted.seeds : seeds_for_tier(300, 20);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    auto result = run_with_backups(stormy(seed), {.coordinators = seed % 4 == 0 ? 2U : 1U});
    CHECK_MESSAGE(result.ok, "seed " << seed << ": " << result.failure);
    backups += result.rare["backups"];
  }
  MESSAGE(backups << " backups in " << seeds << " runs");
  CHECK(backups >= seeds);
}

TEST_CASE("a backup fails no write, even if its coordinator dies") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    const auto result = run_with_backups(calm(seed), {.deaths = 25});
    CHECK_MESSAGE(result.ok, "seed " << seed << ": " << result.failure);
    CHECK(failed_writes(result) == 0);
  }
}

TEST_CASE("a backup with a planted bug is caught") {
  CHECK(is_caught("is saved without", {.send_delay_max = 100ms, .releases_early = true}));
  CHECK(is_caught("is saved without", {.hold_max = 1ms, .send_delay_max = 150ms}, seal_an_expired_hold));
  CHECK(is_caught("key-numbered", {}, read_a_later_state));
  CHECK(is_caught("", {}, forget_skipped_commands));
  CHECK(is_caught("", {.deaths = 25}, never_end_a_hold));
}

TEST_CASE("a backup's ID is held once, and the first end of its hold counts") {
  using cuts::Command;
  cuts::State state;
  const auto step = [&](Command::Step what, std::uint64_t id) {
    Command command;
    command.set_step(what);
    command.set_id(id);
    cuts::execute(state, command, log_index{3});
    return state.phase();
  };
  CHECK(step(Command::HOLD, 5) == cuts::State::HELD);
  CHECK(step(Command::SEAL, 4) == cuts::State::HELD);
  CHECK(step(Command::EXPIRE, 5) == cuts::State::BROKEN);
  CHECK(step(Command::HOLD, 5) == cuts::State::BROKEN);
  CHECK(step(Command::SEAL, 5) == cuts::State::BROKEN);
  CHECK(step(Command::ABANDON, 6) == cuts::State::BROKEN);
  CHECK(step(Command::HOLD, 6) == cuts::State::BROKEN);
  step(Command::END, UINT64_MAX);
  CHECK(step(Command::HOLD, 7) == cuts::State::HELD);
  CHECK(step(Command::SEAL, 7) == cuts::State::SEALED);
  CHECK(step(Command::EXPIRE, 7) == cuts::State::SEALED);
  step(Command::BEGIN, 900);
  CHECK(state.issued() == 901);
}

TEST_CASE("a backup is invalid if group 0 has other shards than were held") {
  for (const std::uint64_t difference : {0U, 1U}) {
    const shard_map map;
    cuts::coordinator cut{map, "", 1s};
    cuts::State state;
    state.set_layout(cuts::layout_of(map) + difference);
    while (!cut.finished())
      for (const auto& request : cut.take_requests()) {
        cuts::Command command;
        REQUIRE(command.ParseFromString(std::string{request.body.view()}));
        cuts::execute(state, command, log_index{1});
        cut.on({request.id, errc::ok, payload{state.SerializeAsString()}});
      }
    CHECK(cut.failed().has_value() == (difference != 0));
  }
}

TEST_CASE("a backup's views end unless they are used") {
  cuts::views kept;
  for (std::uint64_t id = 0; id <= cuts::views::count_max; ++id)
    kept.add(id, {nullptr, log_index{id}, std::chrono::seconds{id}});
  CHECK(kept.use(0, 1min) == nullptr);
  CHECK(kept.use(1, 5min) != nullptr);
  kept.expire(11min);
  CHECK(kept.use(1, 11min) != nullptr);
  CHECK(kept.use(2, 11min) == nullptr);
}

}  // namespace

}  // namespace quorate::testing::backup_cut_test
