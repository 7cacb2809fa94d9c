// SPDX-License-Identifier: BSD-3-Clause
// Runs a whole cluster from one seed.
#pragma once

#include "protocols/contract.hpp"
#include "runtime/shards/shard_map.hpp"
#include "tests/harness/core/assembly.hpp"
#include "tests/harness/core/scenario.hpp"
#include "tests/harness/core/sim_context.hpp"
#include "tests/harness/core/workload.hpp"
#include "tests/harness/protocols/protocol_rows.hpp"
#include "tests/harness/sim/diagram.hpp"

namespace quorate::testing {

class cluster;

/// How to run a scenario.
struct options {
  std::FILE* trace = nullptr;                  ///< where every step is written
  diagram* draw = nullptr;                     ///< records what a picture needs
  std::set<std::string, std::less<>> without;  ///< checks that are switched off, by name
  std::vector<check_factory> checks;           ///< of group 0, beside those that every run has
  mutations mutants;
  std::function<std::unique_ptr<workload>()> work;  ///< empty: by the scenario's machine
  /// What the machine throws is an answer, as `state_machine` says. False: it fails the run ("the machine threw: …").
  bool machine_may_throw = false;
  assembler make;                       ///< empty: a whole node
  std::uint64_t steps_max = 2'000'000;  ///< more is a failure: something runs in circles
  /// Steps of a role between two looks at its own invariants (any_role::verify): each look may walk all that the role has,
  /// and takes as long as some steps do. 0: none.
  std::uint64_t verify_every = 32;
  /// Called as the run begins, so that a test can schedule requests and faults of its own. Optional.
  std::function<void(cluster&, sim_context&)> drive = {};
};

/// What came of a run.
struct report {
  bool ok = false;
  std::string failure;     ///< the check that failed, and why
  std::string replay;      ///< the line that runs it again; see `replay_line`
  std::uint64_t hash = 0;  ///< of the transcript: equal for equal seeds
  std::uint64_t events = 0;
  duration simulated{};
  counters count;
  std::map<std::string, std::uint64_t> rare;  ///< how often each rare path was taken
  history operations;
  shared_map map;  ///< the newest shard map; null without keyspaces
};

/// Runs `s` to its end or to the first failure. The same scenario, protocol and options give the same report.
/// A broken invariant (ENSURE) of a role is a failure like any other.
[[nodiscard]] report run(const scenario& s, const protocol& ordering, const options& how = {});

/// The names of the protocols in a run of `ordering`: the registered ones, and then its own if that is not among them.
[[nodiscard]] std::vector<std::string> protocols_beside(const protocol& ordering);

/// The line that runs a seed again: "QUORATE_PROTOCOL=paxos QUORATE_SEED=2 QUORATE_MEMBERS=3 ./my_test", for a program that
/// calls `replay_if_asked`; or, where QUORATE_REPLAY names a command in the environment, that with --protocol, --seed and
/// --members.
[[nodiscard]] std::string replay_line(std::string_view protocol, std::uint64_t seed, std::size_t members);

}  // namespace quorate::testing
