// SPDX-License-Identifier: BSD-3-Clause
// Applies the product's readiness rule to a simulated node.
#include "runtime/observe/health_checks.hpp"
#include "tests/harness/sim/sim_node.hpp"

namespace quorate::testing {

void sim_node::update_board(const box& message) {
  board_.founded = find(lasting_role(role_kind::replica)) != nullptr;
  if (const auto* peers = message.get<connectivity>()) {
    board_.peers = *peers;
  } else if (const auto* copying = message.get<sync_stats>()) {
    board_.sync = *copying;
  } else if (const auto* outside = message.get<not_founded>()) {
    board_.reason = outside->reason;
    board_.fenced = outside->fenced;
  } else if (const auto* figures = message.get<replica_stats>()) {
    board_.replica = *figures;
    if (figures->epoch)
      board_.members = quorate::members_of(*figures->epoch);
  }
}

std::string sim_node::readiness_fault() const {
  if (!alive_ || dying_ || frozen_ > 0)
    return "The node does not respond.";
  const readiness_facts facts{
      .self = id(), .journal_syncing_for = syncing_ ? around_.events.now() - sync_began_ : duration{0}};
  for (const auto& one : readiness_checks(board_, facts))
    if (!one.fault.empty())
      return one.fault;
  return {};
}

}  // namespace quorate::testing
