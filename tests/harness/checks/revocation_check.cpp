// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/checks/revocation_check.hpp"

#include <array>

namespace quorate::testing {

void revocation_check::changed(shared_rules rules, time_point now) {
  if (rules && (versions_.empty() || versions_.back().second != rules))
    versions_.emplace_back(now, std::move(rules));
}

void revocation_check::returned(const operation& op) {
  if (op.code != errc::ok)
    return;
  std::array needs{
      access_need::key(op.kind == request_kind::write ? access_verb::write : access_verb::read, op.key)};
  needs[0].keyspace = op.shards.keyspace;
  for (auto one = versions_.rbegin(); one != versions_.rend(); ++one) {
    if (!one->second->refuse(op.who, needs))
      return;
    if (one->first < op.invoked - valid_for_)
      break;
  }
  fail("operation " + std::to_string(op.number) + " of " + op.who.name + " succeeded on " +
       quorate::text(op.at) + ", although the rules had forbidden it for more than " +
       std::to_string(valid_for_ / std::chrono::milliseconds{1}) + " ms");
}

}  // namespace quorate::testing
