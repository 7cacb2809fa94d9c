// SPDX-License-Identifier: BSD-3-Clause
// State machines that throw: no node ends, and all replicas have the same state.
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <stdexcept>

using namespace quorate;
using namespace quorate::testing;

namespace throwing_machine_test {

namespace {

/// Throws at some commands, after it has written for all of them; and at some queries.
class moody_map : public key_value {
public:
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    key_value::apply(index, commands, state, answers);
    for (const auto& c : commands)
      if (c.id.number.value % 7 == 3) {
        state.put("half", "done");
        throw std::runtime_error{"not number " + std::to_string(c.id.number.value)};
      }
  }
};

options with_moods(bool may_throw) {
  options how;
  how.machine_may_throw = may_throw;
  how.mutants.replace_machine = [](std::unique_ptr<state_machine>, node_id) {
    return std::make_unique<moody_map>();
  };
  how.work = [] { return key_value_workload(); };
  // Subscribers expect the rows of the log.
  how.without = {"feed"};
  return how;
}

}  // namespace

TEST_CASE("commands at which a machine throws are refused by all replicas alike, under faults") {
  for (const auto& p : all_protocols()) {
    exploration what;
    what.seeds = seeds_for_tier(150);
    what.members = 0;
    // At the end each node is asked for something, and may be refused as well.
    auto how = with_moods(true);
    const auto found = explore(what, p, how);
    std::uint64_t serious = 0;
    for (const auto& f : found.failures)
      if (f.failure.find("was answered invalid_command") == std::string::npos) {
        ++serious;
        FAIL_CHECK(p.name, ", seed ", f.seed, ": ", f.failure);
      }
    CHECK(serious == 0);
  }
}

TEST_CASE("whoever tests a machine is told that it throws") {
  exploration what;
  what.seeds = 20;
  const auto found = explore(what, *find_protocol("paxos"), with_moods(false));
  REQUIRE(!found.failures.empty());
  CHECK(found.failures.front().failure.starts_with("machine: the machine threw: not number "));
}

}  // namespace throwing_machine_test
