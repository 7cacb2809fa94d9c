// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/level_schedule.hpp"

#include <algorithm>
#include <vector>

namespace quorate::level_schedule {

namespace {

std::vector<const wire::Member*> all_nodes_of(const wire::Epoch& record) {
  std::vector<const wire::Member*> nodes;
  for (const auto& one : record.members())
    nodes.push_back(&one);
  for (const auto& one : record.observers())
    nodes.push_back(&one.node());
  return nodes;
}

}  // namespace

std::uint32_t next_level(const wire::Epoch& record) {
  auto common = record.level() < rollback_level ? rollback_level : UINT32_MAX;
  for (const auto* node : all_nodes_of(record))
    common = std::min(common, node->level());
  return record.members().empty() ? record.level() : std::max(common, record.level());
}

outlook outlook_of(const wire::Epoch& record, const std::map<node_id, std::uint32_t>& waits_s,
                   std::uint32_t newest) {
  if (record.level() >= newest)
    return {};
  const auto next = next_level(record);
  const auto level = next > record.level() ? next : newest;
  const auto nodes = all_nodes_of(record);
  for (const auto* node : nodes)
    if (node->level() <= record.level())
      return {level, std::nullopt, node->name() + " has not been upgraded"};
  std::uint32_t longest = 0;
  for (const auto* node : nodes) {
    const auto wait = waits_s.find(node_id{node->id()});
    if (wait == waits_s.end())
      return {level, std::nullopt, node->name() + " is down, not ready or not upgraded"};
    if (wait->second == held)
      return {level, std::nullopt, node->name() + " runs with QUORATE_LEVEL_DELAY=never"};
    longest = std::max(longest, wait->second);
  }
  return {level, longest};
}

}  // namespace quorate::level_schedule
