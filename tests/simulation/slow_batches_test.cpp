// SPDX-License-Identifier: BSD-3-Clause
// Batches are executed beside the replica, some of them slowly, while reads overtake them.
#include "protocols/registry.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

namespace quorate::testing::slow_batches_test {

namespace {

using namespace std::chrono_literals;

void slow_batches(scenario& s) {
  prng random{s.seed + 53};
  s.execution_max = std::chrono::milliseconds{random.between(1, 150)};
  s.clients.reads = 50;
  s.memory.set("proposer.gathered_commands", random.chance(50) ? 64 : 0);
  if (random.chance(30))
    s.memory.set("replica.deferred_bytes_max", random.below(2'000));
  if (random.chance(30))
    s.memory.set("replica.backlog_max", random.below(8));
  // A node may have to execute all batches of the run again.
  s.answer_within += 100 * s.execution_max;
  s.converge_within += 100 * s.execution_max;
}

void with_changes(scenario& s) {
  draw_changes(s, all_protocols().size());
  slow_batches(s);
}

void with_keys(scenario& s) {
  s.machine = "key_value";
  slow_batches(s);
}

void with_shards(scenario& s) {
  draw_shard_changes(s);
  slow_batches(s);
}

/// Nodes lose the batches that they have just executed, and return while others still execute them.
void with_quick_restarts(scenario& s) {
  slow_batches(s);
  s.machine = "append_log";
  s.execution_max = 600ms;
  s.answer_within = s.converge_within = 60s;
  s.faults_for = 4s;
  s.faults.clear();
  for (auto at = 300ms; at < s.faults_for; at += 230ms)
    s.faults.push_back({at, 1ms, fault_kind::blackout, {node_id{1}}, 0});
}

void with_log(scenario& s) {
  s.machine = "append_log";
  slow_batches(s);
}

defect denies_shown_batches() {
  return {[](std::vector<effect>& list) {
    change<wire::ReadPoint>(list, [](wire::ReadPoint& m) {
      if (m.probe())
        m.set_next(0);
    });
  }};
}

/// One other member answers for all.
defect trusts_a_majority() {
  const auto turn = std::make_shared<std::uint32_t>();
  return {[](std::vector<effect>& list) {
            for (auto& one : list)
              if (auto* sent = std::get_if<send_effect>(&one))
                if (const auto* m = sent->message.get<wire::ReadPoint>();
                    m != nullptr && m->probe() && m->answer())
                  sent->to.assign(3, node_id{sent->to.front()});
          },
          [turn](node_id& from, box& message) {
            if (const auto* m = message.get<wire::ReadPoint>(); m != nullptr && m->probe() && m->answer())
              from = node_id{++*turn % 3 + 1};
            return true;
          }};
}

void check_seeds(void (*shape)(scenario&), std::uint64_t seeds, std::size_t members = 0) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& p : wanted.protocols()) {
    exploration what;
    what.first = wanted.first;
    what.seeds = wanted.counted ? wanted.seeds : seeds_for_tier(seeds);
    what.members = members;
    what.stop_at_failure = !wanted.all;
    what.shape = shape;
    for (const auto& f : explore(what, p).failures) {
      auto plan = scenario::from_seed(f.seed, members > 0 ? members : scenario::members_of(f.seed), p.name);
      shape(plan);
      FAIL_CHECK(p.name << ", seed " << f.seed << ": " << f.failure << "\nreplay with QUORATE_SCRIPT:\n"
                        << to_text({p.name, plan}));
    }
  }
}

}  // namespace

TEST_CASE("with slow batches, histories are linearizable under all faults") {
  check_seeds(slow_batches, 400);
  check_seeds(with_keys, 200);
  check_seeds(with_quick_restarts, 200, 2);
}

TEST_CASE("a hash that begins during a batch is of the state before that batch") {
  exploration what;
  what.first = 87;
  what.seeds = 1;
  what.members = 2;
  what.shape = with_quick_restarts;
  for (const auto& p : all_protocols())
    CHECK(explore(what, p).failures.empty());
}

TEST_CASE("with slow batches, members and protocols change") {
  check_seeds(with_changes, 200);
}

TEST_CASE("with slow batches, shards move") {
  check_seeds(with_shards, 60);
}

TEST_CASE("slow batches expose reads that overtake a batch which was shown" * doctest::skip(sanitized)) {
  const std::array table{mutant{.name = "denies shown batches",
                                .role = role_kind::replica,
                                .defects = denies_shown_batches,
                                .shape = with_log},
                         mutant{.name = "trusts a majority",
                                .role = role_kind::replica,
                                .defects = trusts_a_majority,
                                .shape = with_log}};
  for (const auto& found : hunt(table, *find_protocol("mencius"), 500)) {
    std::printf("%s\n", text(found).c_str());
    // Two checks see a stale read, and the seed decides which one is first.
    const auto is_stale =
        found.failure.starts_with("barrier:") || found.failure.starts_with("append log: read");
    CHECK_MESSAGE(is_stale, text(found));
  }
}

}  // namespace quorate::testing::slow_batches_test
