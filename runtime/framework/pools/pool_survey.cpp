// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_survey.hpp"

#include "runtime/shards/pool_members.hpp"
#include "runtime/shards/shard_map.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration survey_time_max = std::chrono::milliseconds{500};
constexpr std::size_t surveys_max = 1'024;

/// A node counts as reachable if it has been heard since `asked_at`.
pool_wire::Survey survey_of(const pool_queues& pools, const pool_channels& channels,
                            const wire::Epoch& record, time_point asked_at) {
  const auto nodes = nodes_in(record);
  pool_wire::Survey survey;
  for (const auto& [name, pool] : pools) {
    if (!pool.is_known())
      continue;
    // The queues of a pool's partitions follow one another, and the first is 0.
    if (pool.partition() > 0) {
      auto& first = *survey.mutable_pools()->rbegin();
      first.set_waiting(first.waiting() + static_cast<std::uint32_t>(pool.waiting_calls()));
      continue;
    }
    auto& entry = *survey.add_pools();
    entry.set_name(pool.name());
    entry.set_singleton(!pool.partition() && pool.is_singleton() == true);
    entry.set_partitions(pool.partition() ? key_partitions : 0);
    entry.set_balancer(pool.policy_name());
    entry.set_waiting(static_cast<std::uint32_t>(pool.waiting_calls()));
    for (const auto id : pool.nodes()) {
      const auto& channel = channels.at(id);
      auto& node = *entry.add_nodes();
      node.set_name(nodes.at(id)->name());
      node.set_reachable(channel.heard_at() >= asked_at);
      node.set_draining(node.reachable() && channel.is_draining());
      if (const auto* status = channel.status_of(pool.listed_name()); status != nullptr && node.reachable())
        *node.mutable_pool() = *status;
    }
    std::sort(entry.mutable_nodes()->begin(), entry.mutable_nodes()->end(),
              [](const auto& left, const auto& right) { return left.name() < right.name(); });
  }
  return survey;
}

}  // namespace

std::map<std::string, std::vector<node_id>> advertised_pools(const wire::Epoch& record,
                                                             std::string_view prefix) {
  std::map<std::string, std::vector<node_id>> pools;
  if (record.level() < pools_level)
    return pools;
  for (const auto& [id, node] : nodes_in(record))
    for (const auto& entry : node->protocols())
      if (entry.starts_with(prefix))
        if (auto& nodes = pools[entry.substr(prefix.size())]; nodes.size() < limits::pool_nodes_max)
          nodes.push_back(id);
  return pools;
}

bool pool_surveys::add(token id, time_point now) {
  if (waiting_.size() >= surveys_max)
    return false;
  waiting_.push_back({id, now});
  return true;
}

void pool_surveys::answer(const pool_queues& pools, const pool_channels& channels, const wire::Epoch& record,
                          time_point now, client_replies& replies) {
  std::erase_if(waiting_, [&](const request& asked) {
    const auto is_heard = [&](node_id node) { return channels.at(node).heard_at() >= asked.asked_at; };
    const auto is_complete = [&](const auto& pool) {
      return std::ranges::all_of(pool.second.nodes(), is_heard);
    };
    if (now < asked.asked_at + survey_time_max && !std::ranges::all_of(pools, is_complete))
      return false;
    const auto found = survey_of(pools, channels, record, asked.asked_at);
    replies.list.push_back({asked.id, errc::ok, payload{found.SerializeAsString()}});
    return true;
  });
}

time_point pool_surveys::due() const {
  return waiting_.empty() ? time_point::max() : waiting_.front().asked_at + survey_time_max;
}

}  // namespace quorate
