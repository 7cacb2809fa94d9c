// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_run.hpp"

#include "actors/limits.hpp"
#include "tests/harness/contract/contract_epoch.hpp"
#include "tests/harness/core/invariant_trap.hpp"

namespace quorate::testing {

namespace {

/// The context of a group whose members have been replaced many times.
protocol_context draw_context(const scenario& plan, prng& random) {
  protocol_context context;
  context.group = group_id{static_cast<std::uint32_t>(random.below(3))};
  context.epoch = epoch_id{random.chance(50) ? 0 : random.below(1'000)};
  context.options = plan.options;
  const auto id_max = random.chance(50) ? 3 * plan.members : 1'000;
  while (context.members.size() < plan.members)
    if (const node_id id{static_cast<std::uint32_t>(random.between(1, id_max))};
        std::ranges::count(context.members, id, &member::id) == 0)
      context.members.push_back({id, text(id), disk_id{id.value}});
  return context;
}

/// Contests grow with the seed, so that a run of few seeds is quick and a common mistake has a short trace.
std::uint64_t contest_steps(const scenario& plan) {
  return std::clamp<std::uint64_t>(6 * plan.members * plan.members * plan.seed, 3'000, 30'000);
}

/// Returns the number of batches. The costly checks take turns, and the first few seeds cover them all.
std::size_t play_contract(contract_world& world, const scenario& plan) {
  auto context = draw_context(plan, world.random);
  if (plan.seed % 8 == 1) {
    contract_epoch earlier{world, context};
    earlier.check_service("without faults");
    earlier.check_delivery_after_sync();
    earlier.check_repeated_proposal();
    earlier.check_truncation();
    earlier.check_stop();
    context.epoch = context.epoch.next();
  }
  contract_epoch epoch{world, context};
  if (plan.seed % 4 != 0)
    epoch.check_service("without faults");
  if (plan.seed % 128 == 2)
    epoch.check_burst(limits::batch_commands_max + 1, 1);
  if (plan.seed % 128 == 3) {
    epoch.check_burst(4, limits::batch_bytes_max / 2);
    epoch.check_burst(1, limits::command_bytes_max - limits::key_bytes_max);
    return epoch.batches();
  }
  if (plan.seed % 3 == 2 && plan.members > 2)
    epoch.run_contest(contest_steps(plan));
  else if (plan.seed % 6 == 3 && plan.members > 2)
    epoch.run_duel();
  else
    epoch.run_faults();
  epoch.check_majority();
  epoch.check_delivery_after_sync();
  if (plan.seed % 8 == 5 && plan.members > 2)
    epoch.check_stale_responses();
  if (plan.seed % 8 == 7 && plan.members > 2)
    epoch.check_floor();
  return epoch.batches();
}

report run_contract_once(const scenario& plan, const protocol& ordering, bool serializes, std::FILE* trace) {
  contract_world world{ordering, serializes, prng{plan.seed * 31 + plan.members}, transcript{trace}};
  report result;
  const invariant_trap trap;
  try {
    result.count.applied = play_contract(world, plan);
  } catch (const invariant_broken& broken) {
    world.result.fail("ensure", broken.what());
  } catch (const std::exception& thrown) {
    world.result.fail("exception", thrown.what());
  }
  result.ok = !world.result.failed();
  result.failure = world.result.why();
  result.hash = world.steps.hash();
  result.events = world.events.steps();
  result.simulated = world.events.now();
  return result;
}

}  // namespace

report run_contract(const scenario& plan, const protocol& ordering, std::FILE* trace) {
  auto result = run_contract_once(plan, ordering, true, trace);
  if ((result.ok && plan.seed % 5 != 1) || result.failure.starts_with("serialization"))
    return result;
  // A field that is lost on the wire changes some step long before it breaks agreement.
  const auto direct = run_contract_once(plan, ordering, false, nullptr);
  if (direct.hash == result.hash && direct.ok == result.ok)
    return result;
  result.ok = false;
  result.failure = direct.hash == run_contract_once(plan, ordering, false, nullptr).hash
                       ? "serialization: the roles act differently when their messages are serialized"
                       : "determinism: the roles act differently in two runs with the same inputs";
  return result;
}

}  // namespace quorate::testing
