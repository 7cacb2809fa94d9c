// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/hash_witnesses.hpp"

#include "protocols/quorum.hpp"

#include <algorithm>

namespace quorate {

void hash_witnesses::matches(node_id member, log_index at) {
  auto& matched = witnesses_[member].matched;
  matched = std::max(matched, at);
}

void hash_witnesses::ahead(node_id member, log_index at, std::uint64_t hash) {
  auto& list = witnesses_[member].ahead;
  if (list.size() < hashes_ahead_max && (list.empty() || list.back().first < at))
    list.emplace_back(at, hash);
}

void hash_witnesses::reached(log_index at, std::uint64_t hash) {
  for (auto& [member, one] : witnesses_)
    for (; !one.ahead.empty() && one.ahead.front().first <= at; one.ahead.pop_front())
      if (one.ahead.front() == std::pair{at, hash})
        one.matched = at;
}

log_index hash_witnesses::confirmed(std::span<const member> members) const {
  const auto matched_by = [this](const member& one) {
    const auto found = witnesses_.find(one.id);
    return found != witnesses_.end() ? found->second.matched : log_index{};
  };
  log_index highest;
  for (const auto& one : members) {
    const auto at = matched_by(one);
    const auto count =
        std::ranges::count_if(members, [&](const member& other) { return matched_by(other) >= at; });
    if (majority{members.size()}.reached(static_cast<std::size_t>(count)))
      highest = std::max(highest, at);
  }
  return highest;
}

}  // namespace quorate
