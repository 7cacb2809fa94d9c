// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/lock_history.hpp"

namespace quorate::testing {

std::optional<lock_model::state> lock_model::apply(const state& holder, const operation& op, bool) const {
  const auto holds = holder == op.session;
  switch (op.what) {
  case kind::acquire:
    return holds || holder == 0 ? std::optional{op.session} : std::nullopt;
  case kind::release:
    return holds ? 0 : holder;
  case kind::miss_key:
    return holds ? std::nullopt : std::optional{holder};
  case kind::find_key:
    break;
  }
  return holder;
}

std::string lock_violations(const lock_history& history) {
  const auto found = linearizability_checker<lock_model>{{}}.check(history);
  if (found.what == linearizability_result::verdict::gave_up)
    return "the history of the lock is too hard to check\n";
  if (found)
    return {};
  return "the lock had two holders, or a holder lost its key; no order explains the session with lease " +
         std::to_string(history[found.stuck_at].what.session) + "\n";
}

}  // namespace quorate::testing
