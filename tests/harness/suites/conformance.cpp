// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/suites/conformance.hpp"

#include "protocols/registry.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "tests/harness/caf/local_run.hpp"
#include "tests/harness/contract/contract_run.hpp"
#include "tests/harness/core/slow_scenario.hpp"
#include "tests/harness/core/wide_scenario.hpp"
#include "tests/harness/suites/protocol_rules.hpp"

#include <cerrno>
#include <cstdlib>
#include <mutex>

namespace quorate::testing {

namespace {

/// One run of a stage.
struct conformance_trial {
  scenario plan;
  const protocol& ordering;
  options how;

  /// The deadlines of the harder scenarios suit pipelined protocols, but the contract sets no speed.
  [[nodiscard]] report run_patiently() {
    plan.answer_within += std::chrono::seconds{30};
    plan.converge_within += std::chrono::seconds{60};
    return run(plan, ordering, how);
  }
};

report try_changes(conformance_trial& trial) {
  const auto protocols = protocols_beside(trial.ordering);
  const auto own =
      static_cast<std::uint64_t>(std::ranges::find(protocols, trial.ordering.name) - protocols.begin());
  draw_changes(trial.plan, protocols.size());
  // Every second change of the protocol returns to the one under test.
  auto changes = 0;
  for (auto& one : trial.plan.faults)
    if (one.kind == fault_kind::set_protocol && ++changes % 2 == 0)
      one.amount = own;
  return trial.run_patiently();
}

report try_keyspaces(conformance_trial& trial) {
  draw_shard_changes(trial.plan);
  trial.plan.keyspaces.front().protocol.clear();
  return trial.run_patiently();
}

report try_slow_members(conformance_trial& trial) {
  auto slow = draw_slow_scenario(trial.plan.seed, trial.plan.seed % 3 == 0);
  slow.options = trial.plan.options;
  slow.checks_service = false;
  trial.plan = std::move(slow);
  return trial.run_patiently();
}

report try_regions(conformance_trial& trial) {
  const auto chosen = trial.plan.options;
  draw_wide(trial.plan);
  trial.plan.options = chosen;
  return trial.run_patiently();
}

struct conformance_stage {
  std::string_view name;
  std::uint64_t seeds_percent;  ///< of `simulated_seeds`; 0: it has `local_seeds`
  report (*run)(conformance_trial&);
  std::uint32_t only_members = 0;  ///< if its scenarios have a fixed size
};

constexpr auto conformance_stages = std::to_array<conformance_stage>({
    {"simulator", 100, [](conformance_trial& t) { return run(t.plan, t.ordering, t.how); }},
    {"contract", 2'000, [](conformance_trial& t) { return run_contract(t.plan, t.ordering, t.how.trace); }},
    {"changes", 100, &try_changes},
    {"keyspaces", 20, &try_keyspaces},
    {"slow members", 16, &try_slow_members, 3},
    {"regions", 20, &try_regions},
    {"local cluster", 0,
     [](conformance_trial& t) { return run_local(t.plan.seed, t.plan.members, t.ordering); }},
});

exploration seeds_of_stage(const conformance_stage& stage, std::uint32_t members,
                           const conformance_options& how) {
  exploration what;
  what.first = how.first;
  what.members = members;
  what.workers = how.workers;
  if (stage.seeds_percent == 0) {
    what.seeds = members == 3 || members == 5 ? how.local_seeds : how.local_seeds / 10;
    if (how.limit)
      how.limit(what);
    return what;
  }
  // Three members show most mistakes at the lowest cost.
  const std::uint64_t divisor = members == 3 || stage.name == "simulator" ? 100 : 500;
  what.seeds = (how.simulated_seeds * stage.seeds_percent + divisor - 1) / divisor;
  return what;
}

report run_trial(const conformance_stage& stage, const protocol& ordering, const conformance_options& how,
                 std::FILE* trace, std::uint64_t seed, std::size_t members) {
  conformance_trial trial{scenario::from_seed(seed, members, ordering.name), ordering, {}};
  if (!how.protocol_options.empty())
    trial.plan.options = how.protocol_options[prng{seed}.below(how.protocol_options.size())];
  trial.how.trace = trace;
  // These two know the messages of the built-in protocols.
  trial.how.without = {"repeats", "protocols"};
  if (how.adjust)
    how.adjust(trial.how, members);
  return stage.run(trial);
}

std::string stage_text(const conformance_stage& stage, std::size_t members) {
  return std::string{stage.name} + ", " + std::to_string(members) + " members";
}

std::string failure_line(const conformance_stage& stage, const protocol& ordering, std::size_t members,
                         const found_failure& found) {
  const auto& rule = rule_behind(found.failure);
  const auto seed = std::to_string(found.seed);
  return stage_text(stage, members) + ", seed " + seed + ": " + found.failure +
         ". Rule: " + std::string{rule.text} + " (docs/protocols.md#" + std::string{rule.anchor} +
         "). Replay: QUORATE_PROTOCOL=" + ordering.name + " QUORATE_STAGE='" + std::string{stage.name} +
         "' QUORATE_SEED=" + seed + " QUORATE_MEMBERS=" + std::to_string(members) + " " +
         program_invocation_name;
}

/// Ends at the first cluster size that fails.
std::vector<std::string> explore_stage(const conformance_stage& stage, const protocol& ordering,
                                       const conformance_options& how) {
  std::vector<std::string> failures;
  for (const auto members :
       stage.only_members == 0 || how.members.empty() ? how.members : std::vector{stage.only_members}) {
    const auto what = seeds_of_stage(stage, members, how);
    if (what.seeds == 0 || !failures.empty())
      continue;
    const auto found = explore(what, [&](std::uint64_t seed, std::size_t size) {
      return run_trial(stage, ordering, how, nullptr, seed, size);
    });
    if (how.tell)
      how.tell(stage_text(stage, members) + ": " + text(found));
    for (const auto& one : found.failures)
      failures.push_back(failure_line(stage, ordering, members, one));
  }
  return failures;
}

/// Runs in this process, so that a debugger can follow.
std::vector<std::string> replay_stage(const conformance_stage& stage, const protocol& ordering,
                                      const conformance_options& how) {
  const auto wanted = run_options_of_environment();
  if (!wanted.seed)
    return explore_stage(stage, ordering, how);
  if (!wanted.protocol.empty() && wanted.protocol != ordering.name)
    return {};
  const auto members = stage.only_members != 0 ? stage.only_members : wanted.members.value_or(3);
  const auto result =
      run_trial(stage, ordering, how, wanted.steps || wanted.trace ? stdout : nullptr, *wanted.seed, members);
  if (result.ok)
    return {};
  return {failure_line(stage, ordering, members, {*wanted.seed, result.failure, {}})};
}

std::string declaration_fault(const protocol& ordering, const conformance_options& how) {
  if (ordering.name.empty() || ordering.check_options == nullptr || ordering.make_roles == nullptr)
    return "roles: a protocol needs a name, check_options and make_roles (docs/protocols.md#roles)";
  if (!ordering.check_options({{"no such option", "1"}}))
    return "options: an unknown option is accepted";
  auto valid = how.protocol_options;
  valid.emplace_back();
  for (const auto& one : valid)
    if (const auto refused = ordering.check_options(one))
      return "options: the defaults or one of protocol_options are refused: " + refused->message +
             " (docs/protocols.md#roles)";
  return {};
}

}  // namespace

std::vector<std::string> conformance(const protocol& ordering, const conformance_options& how) {
  if (auto wrong = declaration_fault(ordering, how); !wrong.empty())
    return {std::move(wrong)};
  static std::once_flag initialized;
  std::call_once(initialized, &initialize);
  register_messages_of(ordering);
  std::vector<std::string> all(conformance_stages.size());
  std::ranges::transform(conformance_stages, all.begin(), &conformance_stage::name);
  const auto* replayed = std::getenv("QUORATE_STAGE");
  const auto& chosen = how.stages.empty() ? all : how.stages;
  for (const auto& name : replayed != nullptr ? std::vector<std::string>{replayed} : chosen) {
    const auto* stage =
        std::ranges::find(conformance_stages, std::string_view{name}, &conformance_stage::name);
    if (stage == conformance_stages.end())
      return {"there is no stage \"" + name + "\"; the stages are " + listed(all)};
    auto failures = (replayed != nullptr ? replay_stage : explore_stage)(*stage, ordering, how);
    if (!failures.empty())
      return failures;
  }
  return {};
}

}  // namespace quorate::testing
