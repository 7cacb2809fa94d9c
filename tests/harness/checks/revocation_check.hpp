// SPDX-License-Identifier: BSD-3-Clause
// Checks that keyspace requests are not admitted on outdated access rules.
#pragma once

#include "runtime/access/rules.hpp"
#include "tests/harness/core/check.hpp"

#include <utility>
#include <vector>

namespace quorate::testing {

/// Invariant: a request succeeds only if group 0's rules allowed it at some time between `valid_for` before its start and
/// its end.
class revocation_check : public check {
public:
  /// `valid_for` includes the error of the nodes' clocks.
  revocation_check(verdict& result, duration valid_for) : check(result), valid_for_(valid_for) {}
  [[nodiscard]] std::string_view name() const override { return "revocation"; }

  /// The newest state of group 0 has these rules from `now` on.
  void changed(shared_rules rules, time_point now);
  void returned(const operation& op) override;

private:
  duration valid_for_;
  std::vector<std::pair<time_point, shared_rules>> versions_;  ///< oldest first
};

}  // namespace quorate::testing
