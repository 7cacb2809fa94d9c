// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/first_places.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// By node ID, the shards of one keyspace whose target starts with that node.
using shards_by_first = std::vector<std::vector<placement_shard*>>;

void put_first(shards_by_first& firsts, placement_shard& shard, node_id node) {
  std::erase(firsts[shard.target.front().value], &shard);
  std::iter_swap(shard.target.begin(), std::ranges::find(shard.target, node));
  firsts[node.value].push_back(&shard);
}

/// Passes first places along a chain of shards from `source` to a node with at least two fewer, if there is
/// such a chain.
bool pass_first_place(shards_by_first& firsts, node_id source, std::vector<bool>& visited) {
  struct step {
    node_id to;
    placement_shard* shard;
    std::size_t previous;
  };
  std::vector<step> queue{{source, nullptr, 0}};
  visited[source.value] = true;
  for (std::size_t next = 0; next < queue.size(); ++next) {
    const auto node = queue[next].to;
    if (firsts[node.value].size() + 2 <= firsts[source.value].size()) {
      for (auto at = next; at != 0; at = queue[at].previous)
        put_first(firsts, *queue[at].shard, queue[at].to);
      return true;
    }
    for (auto* shard : firsts[node.value])
      for (const auto other : shard->target)
        if (!shard->fixed && !visited[other.value]) {
          visited[other.value] = true;
          queue.push_back({other, shard, next});
        }
  }
  return false;
}

void even_within_keyspace(shards_by_first& firsts) {
  for (auto improved = true; improved;) {
    improved = false;
    std::vector<node_id> sources;
    for (std::uint32_t id = 0; id < firsts.size(); ++id)
      if (firsts[id].size() >= 2)
        sources.emplace_back(id);
    std::ranges::stable_sort(sources, std::ranges::greater{},
                             [&](node_id id) { return firsts[id.value].size(); });
    // What a fuller source has reached in vain is useless for an emptier one.
    std::vector<bool> visited(firsts.size());
    for (const auto source : sources)
      improved = (!visited[source.value] && pass_first_place(firsts, source, visited)) || improved;
  }
}

/// Evens `totals` by swaps that leave the keyspace as even as it is. Returns whether it made any.
bool even_totals(placement_keyspace& keyspace, shards_by_first& firsts, std::vector<std::size_t>& totals) {
  auto improved = false;
  for (auto& shard : keyspace.shards)
    for (std::size_t i = 1; i < shard.target.size() && !shard.fixed; ++i) {
      const auto from = shard.target.front().value;
      const auto to = shard.target[i].value;
      if (firsts[from].size() <= firsts[to].size() || totals[from] < totals[to] + 2)
        continue;
      put_first(firsts, shard, node_id{to});
      --totals[from];
      ++totals[to];
      improved = true;
    }
  return improved;
}

}  // namespace

void even_first_places(std::vector<placement_keyspace>& keyspaces) {
  std::size_t ids = 0;
  for (const auto& keyspace : keyspaces)
    for (const auto& shard : keyspace.shards)
      for (const auto node : shard.target)
        ids = std::max(ids, std::size_t{node.value} + 1);
  std::vector<std::size_t> totals(ids);
  std::vector<shards_by_first> all;
  all.reserve(keyspaces.size());
  for (auto& keyspace : keyspaces) {
    auto& firsts = all.emplace_back(ids);
    for (auto& shard : keyspace.shards)
      if (!shard.target.empty())
        firsts[shard.target.front().value].push_back(&shard);
    even_within_keyspace(firsts);
    for (std::size_t id = 0; id < ids; ++id)
      totals[id] += firsts[id].size();
  }
  for (auto improved = true; improved;) {
    improved = false;
    for (std::size_t k = 0; k < keyspaces.size(); ++k)
      improved = even_totals(keyspaces[k], all[k], totals) || improved;
  }
}

}  // namespace quorate
