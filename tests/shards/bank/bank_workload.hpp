// SPDX-License-Identifier: BSD-3-Clause
// Runs the bank in the simulator.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"
#include "tests/harness/sim/simulator.hpp"

namespace quorate::testing::bank {

struct bank_options {
  options simulation = {};
  /// Replaces each replica's machine.
  std::function<std::unique_ptr<state_machine>(std::unique_ptr<state_machine>)> damage = {};
  /// Percent of the holds that are due in about 15 s, so that their shard falls asleep first.
  double late_holds = 2;
  /// Nodes that start after the first fault run version 2 of the actors.
  bool upgrades = false;
  /// Runs the askers and workflows of payments.hpp instead of the accounts of bank.hpp.
  bool workflows = false;
  /// With `workflows`, the keyspace runs auctions instead of payments.
  bool auctions = false;
  /// Likewise for errands.
  bool errands = false;
  /// With `workflows`, changes each actor of each replica.
  std::function<void(replicated_actor&)> damage_actor = {};
  /// Without them, the actors cannot write in a keyspace from level 10.
  bool has_split_rules = true;
};

/// The rules of the bank's actors. Each collection is a sum or a list that the audit joins over all shards.
[[nodiscard]] std::vector<detail::collection_split> bank_split_rules();
[[nodiscard]] std::string draw_account(bool central, prng& random);
/// Returns `workload::work_left` for the rows of the actors' service.
[[nodiscard]] std::string pending_effects(const store_view& rows, duration calendar);

/// Returns the scenario with the bank in group 0 and in the first keyspace, and without drops, users and subscribers.
[[nodiscard]] scenario with_bank(scenario plan);

/// Runs and audits the bank. `report::rare` also counts its steps, as "bank: expired" and so on. \pre `with_bank`
[[nodiscard]] report run_bank(const scenario& plan, const protocol& ordering, bank_options how = {});

}  // namespace quorate::testing::bank
