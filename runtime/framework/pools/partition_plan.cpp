// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/partition_plan.hpp"

#include <algorithm>
#include <map>

namespace quorate {

namespace {

/// Long enough for the other nodes to read the leases and to acquire theirs.
constexpr duration partition_left_to_others_for = std::chrono::milliseconds{450};

bool is_free_partition(const seen_partition& one) {
  return one.holder == node_id{};
}

std::vector<std::size_t> partitions_to_acquire(std::span<const seen_partition> partitions, node_id self,
                                               std::vector<node_id> others, std::size_t own) {
  // Such a node has just failed or stopped.
  for (const auto& one : partitions)
    if (is_free_partition(one) && one.wanted_by == node_id{})
      std::erase(others, one.last_holder);
  const auto nodes = others.size() + 1;
  const auto share = (partitions.size() + nodes - 1) / nodes;
  // The nodes begin at different places, so that few of their commands conflict.
  const auto rank =
      static_cast<std::size_t>(std::ranges::count_if(others, [self](node_id node) { return node < self; }));
  std::vector<std::size_t> acquired;
  for (std::size_t step = 0; step < partitions.size(); ++step) {
    const auto index = (rank * partitions.size() / nodes + step) % partitions.size();
    const auto& one = partitions[index];
    const auto is_own_turn =
        one.wanted_by == node_id{} ? own + acquired.size() < share : one.wanted_by == self;
    if (is_free_partition(one) && one.is_available &&
        (is_own_turn || one.free_for >= partition_left_to_others_for))
      acquired.push_back(index);
  }
  return acquired;
}

}  // namespace

partition_plan plan_partitions(std::span<const seen_partition> partitions, node_id self,
                               std::vector<node_id> others) {
  std::map<node_id, std::size_t> counts{{self, 0}};
  for (const auto& one : partitions)
    if (!is_free_partition(one))
      ++counts[one.wanted_by != node_id{} ? one.wanted_by : one.holder];
  if (std::ranges::any_of(partitions, is_free_partition))
    return {partitions_to_acquire(partitions, self, std::move(others), counts[self]), std::nullopt};
  const auto [fullest, most] =
      *std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; });
  for (std::size_t index = 0; index < partitions.size() && most >= counts[self] + 2; ++index)
    if (const auto& one = partitions[index];
        one.holder == fullest && one.wanted_by == node_id{} && one.is_available)
      return {{}, index};
  return {};
}

}  // namespace quorate
