// SPDX-License-Identifier: BSD-3-Clause
// The built-in strategies pass the conformance suite, and broken ones fail it.
#include "actors/role_host.hpp"
#include "sync/push_pull.hpp"
#include "sync/registry.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/harness/suites/sync_conformance.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::sync_conformance_test {

enum class mistake {
  keeps_timers,
  keeps_start,
  ignores_small_gaps,
  serves_no_snapshot,
  serves_when_diverged,
  never_serves_again,
  repairs_from_the_log,
  takes_no_snapshot,
  only_with_a_vote,
  shares_state,
  assumes_few_nodes
};

class mutant : public sync::push_pull {
public:
  mutant(const sync::sync_setup& setup, mistake made) : push_pull(setup), made_(made) {
    ENSURE(made != mistake::assumes_few_nodes || setup.members.size() < 5, "too many members");
  }
  using push_pull::on;

  void start(out& o) {
    if (made_ != mistake::keeps_start)
      push_pull::start(o);
  }
  void on(timer_tag tag, out& o) {
    if (made_ != mistake::keeps_timers)
      push_pull::on(tag, o);
  }
  void on(node_id from, const catch_up& msg, out& o) {
    static int calls = 0;
    if (made_ == mistake::shares_state && !msg.whole && ++calls < 4)
      return;
    auto changed = msg;
    changed.whole = msg.whole && made_ != mistake::repairs_from_the_log;
    if (made_ != mistake::ignores_small_gaps || msg.until.value > msg.next.value + 5)
      if (made_ != mistake::only_with_a_vote || !has_no_vote())
        push_pull::on(from, changed, o);
  }
  void on(node_id from, const log_gone& msg, out& o) { unless(mistake::serves_no_snapshot, from, msg, o); }
  void on(node_id from, const stop_serving& msg, out& o) {
    unless(mistake::serves_when_diverged, from, msg, o);
  }
  void on(node_id from, const serve_again& msg, out& o) { unless(mistake::never_serves_again, from, msg, o); }
  void on(node_id from, const other_begun& msg, out& o) { unless(mistake::takes_no_snapshot, from, msg, o); }

private:
  template <class Message>
  void unless(mistake drops, node_id from, const Message& msg, out& o) {
    if (made_ != drops)
      push_pull::on(from, msg, o);
  }

  mistake made_;
};

}  // namespace quorate::testing::sync_conformance_test

/// The suite spawns no actors, and a spawner is slow to compile.
template <>
const quorate::role_spawner& quorate::spawner_of<quorate::testing::sync_conformance_test::mutant>() {
  return spawner_of<sync::push_pull>();
}

namespace quorate::testing::sync_conformance_test {

template <mistake Made>
std::unique_ptr<any_role> make(const sync::sync_setup& setup) {
  return std::make_unique<role_host<mutant>>(setup, Made);
}

TEST_CASE("the built-in strategies conform") {
  for (const auto& strategy : sync::all_strategies())
    for (const auto& line : conformance(strategy, {.seeds = seeds_for_tier(60, 15)}))
      FAIL_CHECK(strategy.name << ": " << line);
}

TEST_CASE("a strategy that calls begin during a transfer restarts it only for a repair") {
  struct impatient : sync::push_pull {
    using push_pull::push_pull;
    void on(node_id, const catch_up& msg, out& o) { begin(msg, o); }
  };
  const node_id self{1};
  const node_id peer{2};
  lone_role<impatient> behind{sync::sync_setup{{{self, "n1", disk_id{1}}, {peer, "n2", disk_id{2}}},
                                               self,
                                               boot_id{1},
                                               std::chrono::milliseconds{300}}};
  behind.start();
  catch_up request{log_index{1}, {peer}, log_index{9}};
  behind.on(self, request);
  CHECK(behind.sent<sync::wire::Pull>().size() == 1);
  behind.on(self, request);
  CHECK(behind.sent<sync::wire::Pull>().empty());
  request.whole = true;
  behind.on(self, request);
  CHECK(behind.sent<sync::wire::Pull>().at(0).state());
}

TEST_CASE("a strategy that does not conform is reported with the rule, its page and the seed") {
  // Each is named after the rule that it breaks.
  const std::vector<sync::strategy> broken{
      {"options", sync::find_strategy("pull")->make, [](const auto&) { return status{}; }},
      {"hash", &make<mistake::keeps_timers>},
      {"requests", &make<mistake::keeps_start>},
      {"requests", &make<mistake::ignores_small_gaps>},
      {"serving", &make<mistake::serves_no_snapshot>},
      {"quarantine", &make<mistake::serves_when_diverged>},
      {"quarantine", &make<mistake::never_serves_again>},
      {"quarantine", &make<mistake::repairs_from_the_log>},
      {"catch-up", &make<mistake::takes_no_snapshot>},
      {"catch-up", &make<mistake::only_with_a_vote>},
      {"determinism", &make<mistake::shares_state>},
      {"faults", &make<mistake::assumes_few_nodes>}};
  for (const auto& strategy : broken) {
    // Both seeds are part of a default run.
    const std::uint64_t seed = strategy.name == "catch-up" ? 4 : 2;
    const auto lines = conformance(strategy, {.first = seed, .seeds = 1});
    const auto line = lines.empty() ? "none" : lines.front();
    CHECK_MESSAGE(line.starts_with("rule " + strategy.name + " (docs/sync.md#the-contract), seed " +
                                   std::to_string(seed)),
                  strategy.name, ": ", line);
  }
}

}  // namespace quorate::testing::sync_conformance_test
