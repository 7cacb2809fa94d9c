// SPDX-License-Identifier: BSD-3-Clause
// Counting stopped runs and unanswered tasks within a budget.
#include "actors/probe_view.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/workflows/run_census.hpp"
#include "runtime/framework/workflows/run_store.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace census_test {

namespace {

using namespace quorate;
using workflow_wire::Step;

constexpr std::uint64_t now_ms = 1'000'000;

Step task_step(const std::string& type, std::uint64_t waited_ms, int count = 1) {
  Step step;
  step.set_kind(Step::PERFORM);
  step.add_types(type);
  step.set_began_ms(now_ms - waited_ms);
  step.set_is_started(true);
  for (int item = 0; item < count; ++item)
    step.add_items();
  return step;
}

/// The rows of one shard with the workflows "first" and "second".
struct counted_shard {
  counted_shard() {
    for (const auto* name : {"first", "second"})
      actors.push_back({.name = name,
                        .workflow = std::make_shared<workflow_definition>(),
                        .splits = workflow_split_rules()});
    actors.insert(actors.begin() + 1, {.name = "plain"});
    const actor_host host{std::make_shared<const std::vector<replicated_actor>>(actors)};
    host.enable(host.features(), rows);
  }

  void put_run(std::string_view workflow, const std::string& key, workflow_wire::Status status,
               const std::vector<Step>& steps = {}) {
    const handler_call call{workflow, key, {}, rows, &rows};
    run_store stored{call};
    stored.run().set_id(1);
    stored.run().set_status(status);
    for (const auto& step : steps)
      stored.add_step(step);
    stored.save();
  }

  void advance(std::int64_t budget) { census.advance({actors, rows, at.shard, at.shards, now_ms}, budget); }

  /// Runs a whole pass, and returns the number of its steps.
  int count(std::int64_t budget) {
    auto steps = 0;
    for (census.begin(); census.is_counting(); ++steps)
      advance(budget);
    return steps;
  }

  std::vector<replicated_actor> actors;
  group_location at{"shop"};
  probe_view nothing;
  batch_state rows{&nothing, run_control_level};
  run_census census;
};

}  // namespace

TEST_CASE("a census counts each open task without a sign of a worker, by workflow and type") {
  counted_shard shard;
  auto partly_served = task_step("Ship", 60'000, 5);
  partly_served.mutable_items(0)->set_done(true);
  partly_served.mutable_items(1)->set_attempt(1);
  partly_served.mutable_items(2)->set_beat_ms(now_ms);
  shard.put_run("first", "", workflow_wire::RUNNING, {task_step("Mail", 90'000), partly_served});
  shard.put_run("first", "young", workflow_wire::STOPPED, {task_step("Ship", 59'999)});
  shard.put_run("second", "idle", workflow_wire::RUNNING);
  CHECK(shard.count(1'000) == 1);
  auto totals = shard.census.result();
  CHECK(totals.size() == 1);
  CHECK(totals["first"].stopped == 1);
  auto& tasks = totals["first"].tasks_by_type;
  CHECK(tasks["Mail"].overdue == 1);
  CHECK(tasks["Mail"].longest_wait.count() == 90'000);
  CHECK(tasks["Ship"].overdue == 2);
  CHECK(tasks["Ship"].longest_wait.count() == 60'000);
}

TEST_CASE("a smaller budget takes more steps for the same count") {
  counted_shard shard;
  for (int number = 0; number < 100; ++number)
    for (const auto* workflow : {"first", "second"})
      shard.put_run(workflow, std::to_string(number), workflow_wire::STOPPED, {task_step("Ship", 60'000)});
  for (const auto budget : {1, 50, 1'000}) {
    shard.census = {};
    CHECK(shard.count(budget) >= 200 * run_census::run_cost / (budget + run_census::run_cost));
    for (const auto* workflow : {"first", "second"}) {
      CHECK(shard.census.result()[workflow].stopped == 100);
      CHECK(shard.census.result()[workflow].tasks_by_type["Ship"].overdue == 100);
    }
  }
}

TEST_CASE("a count rises during a pass, and falls only at its end") {
  counted_shard shard;
  for (int number = 0; number < 30; ++number)
    shard.put_run("first", std::to_string(number), workflow_wire::STOPPED);
  shard.census.begin();
  shard.advance(10);
  CHECK(shard.census.result()["first"].stopped == 10);
  shard.count(10);
  for (int number = 0; number < 15; ++number)
    shard.put_run("first", std::to_string(number), workflow_wire::RUNNING);
  shard.census.begin();
  shard.advance(10);
  CHECK(shard.census.result()["first"].stopped == 30);
  shard.count(10);
  CHECK(shard.census.result()["first"].stopped == 15);
}

TEST_CASE("after a split, a shard counts only its own runs, also before it has pruned the others") {
  for (const std::uint32_t number : {0U, 1U}) {
    counted_shard shard;
    std::uint64_t own = 0;
    for (int key = 0; key < 40; ++key) {
      shard.put_run("first", std::to_string(key), workflow_wire::STOPPED, {task_step("Ship", 60'000)});
      own += shard_of("first/" + std::to_string(key), 2) == number ? 1U : 0U;
    }
    shard.at = {"shop", number, 2};
    inherit_actor_rows(shard.actors, shard.at, shard.rows, 1);
    REQUIRE(has_unpruned_actor_rows(shard.rows));
    CHECK(shard.count(1) >= 80);
    CHECK(shard.census.result()["first"].stopped == own);
    CHECK(shard.census.result()["first"].tasks_by_type["Ship"].overdue == own);
  }
}

}  // namespace census_test
