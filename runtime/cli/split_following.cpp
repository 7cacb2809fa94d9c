// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/split_following.hpp"

#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <cstdlib>

namespace quorate::cli {

void follow_splits(const common& scope, const std::function<void(const common&)>& work) {
  const auto number = [](const std::string& text) { return std::strtoull(text.c_str(), nullptr, 10); };
  const auto before = number(scope.shards);
  auto successor = scope;
  try {
    return work(scope);
  } catch (const refused& e) {
    const auto now = number(e.shards);
    if (now <= before || now > limits::shards_max || !descends_from(now, before))
      throw;
    successor.shards = e.shards;
  }
  const auto factor = number(successor.shards) / before;
  for (std::uint64_t i = 0; i < factor; ++i) {
    successor.shard = std::to_string(number(scope.shard) * factor + i);
    follow_splits(successor, work);
  }
}

}  // namespace quorate::cli
