// SPDX-License-Identifier: BSD-3-Clause
// What every protocol must pass, registered or a user's own.
#pragma once

#include "protocols/contract.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace quorate::testing {

struct exploration;
struct options;

struct conformance_options {
  std::vector<std::uint32_t> members{3, 1, 2, 4, 5, 7};
  std::uint64_t first = 1;             ///< the first seed
  std::uint64_t simulated_seeds = 50;  ///< per number of members; the other simulated stages scale with it
  std::uint64_t local_seeds = 1000;  ///< with 3 and with 5 members, as actors under CAF; a tenth with others
  std::function<void(exploration&)> limit;            ///< may let an exploration of actors end early
  std::function<void(const std::string& line)> tell;  ///< gets a line per stage and number of members
  /// Sets of the protocol's options, of which each simulated seed draws one. Empty: the defaults.
  std::vector<std::map<std::string, std::string>> protocol_options = {};
  /// The stages to run; docs/internals/writing-a-protocol.md lists them. Empty: all.
  std::vector<std::string> stages = {};
  /// May add checks of the protocol's own messages to each simulation of whole nodes.
  std::function<void(options&, std::size_t members)> adjust = {};
  std::size_t workers = 0;  ///< processes; 0: one per core
};

/// Tests the contract of docs/internals/protocols.md: clause by clause, in simulated clusters with faults, reconfiguration, keyspaces
/// and slow members, and as CAF actors. Returns nothing if the protocol conforms. Otherwise it returns the failures of the
/// first stage that has any, each with its rule, its section of the manual, its seed and a command that replays it.
/// The protocol need not be registered. \pre no actor system is running
[[nodiscard]] std::vector<std::string> conformance(const protocol& ordering,
                                                   const conformance_options& how = {});

}  // namespace quorate::testing
