// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/split_rule.hpp"

#include "runtime/shards/shard_limits.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// The lower one of two middle values, and 0 of none.
std::uint64_t median_of_shards(std::vector<std::uint64_t>& values) {
  std::ranges::sort(values);
  return values.empty() ? 0 : values[(values.size() - 1) / 2];
}

}  // namespace

split_advice advise_split(split_facts facts) {
  const auto present = static_cast<std::uint32_t>(facts.bytes.size());
  split_advice advice{present};
  if (present == 0 || facts.replicas == 0 || facts.nodes < facts.replicas)
    return advice;
  const auto bytes = median_of_shards(facts.bytes);
  const auto busy_percent = median_of_shards(facts.busy_percent);
  const auto on_fullest_node = [&](std::uint64_t shards) {
    return (shards * facts.replicas + facts.nodes - 1) / facts.nodes;
  };
  for (;;) {
    const std::uint64_t shards = advice.shards;
    const auto uneven = 5 * facts.nodes * on_fullest_node(shards) > 6 * shards * facts.replicas;
    const auto large = bytes / (shards / present) > split_above_bytes;
    const auto busy = busy_percent / (shards / present) > 50 &&
                      facts.other_replicas + on_fullest_node(shards) < facts.cores;
    if ((!uneven && !large && !busy) || 2 * shards > limits::shards_max ||
        facts.other_replicas + on_fullest_node(2 * shards) > split_replicas_of_node_max)
      return advice;
    if (advice.why.empty())
      advice.why = large ? "its median shard has over " + std::to_string(split_above_bytes >> 30) + " GiB"
                   : busy
                       ? "its median shard is busy over half of the time, and the nodes have spare cores"
                       : "its replicas do not spread evenly over " + std::to_string(facts.nodes) + " nodes";
    advice.shards *= 2;
  }
}

}  // namespace quorate
