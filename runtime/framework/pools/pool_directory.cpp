// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/pool_directory.hpp"

#include "runtime/framework/pools/broadcast_table.hpp"

namespace quorate {

pool_directory::pool_directory(const pool_setup& shared) : shared_(shared) {
  for (const auto& own : shared.pools)
    add(own.listed_name(), &own);
}

void pool_directory::add(const std::string& listed_name, const known_pool* own) {
  if (!listed_name.ends_with(partition_mark)) {
    queues.try_emplace(listed_name, listed_name, own, shared_);
    return;
  }
  const auto name = listed_name.substr(0, listed_name.size() - 1);
  for (auto& partitions = partitions_[name]; partitions.size() < key_partitions;) {
    const auto next = partitions.size();
    partitions.push_back(
        &queues.try_emplace(partition_name(name, next), name, own, shared_, next).first->second);
  }
}

const std::vector<pool_queue*>* pool_directory::partitions_of(std::string_view name,
                                                              const pool_queue* plain) const {
  const auto found = partitions_.find(name);
  if (found == partitions_.end())
    return nullptr;
  // The kind that runs somewhere gets the calls, and of two the virtual actors.
  const auto& first = *found->second.front();
  return !first.nodes().empty() || (first.is_known() && plain == nullptr) ? &found->second : nullptr;
}

std::variant<pool_queue*, failure> pool_directory::find(const actor_envelope& call, bool is_broadcast,
                                                        std::uint32_t level) {
  const auto found = queues.find(call.actor);
  auto* const plain = found != queues.end() && found->second.is_known() && !found->second.partition()
                          ? &found->second
                          : nullptr;
  const auto* partitions = partitions_of(call.actor, plain);
  if (partitions == nullptr && plain == nullptr)
    return failure{errc::invalid_command, "This cluster has no pool or singleton " + quoted(call.actor) +
                                              ". Check the name, and that a node's program has it."};
  if (is_broadcast && (partitions != nullptr || plain->is_singleton() == true))
    return no_broadcast_to(call.actor);
  if (partitions == nullptr)
    return plain;
  if (level < virtual_actors_level)
    return failure{errc::not_spoken,
                   "Virtual actors need feature level 9. Upgrade all nodes, then raise the level."};
  if (!call.key || call.key->size() > limits::virtual_key_bytes_max)
    return failure{errc::invalid_command, "A call of the virtual actors " + quoted(call.actor) +
                                              " needs a key of at most " +
                                              std::to_string(limits::virtual_key_bytes_max) + " bytes."};
  return (*partitions)[partition_of_key(*call.key)];
}

std::map<std::string, routed_pool_figures> pool_directory::figures(time_point now,
                                                                   duration suspect_after) const {
  std::map<std::string, routed_pool_figures> all;
  for (const auto& [name, pool] : queues) {
    auto& sum = all[pool.name()];
    sum.waiting += pool.waiting_calls();
    sum.open += pool.open_calls();
    sum.repeats += pool.figures.repeats;
    sum.time += pool.figures.time;
    for (const auto& [code, count] : pool.figures.results)
      sum.results[code] += count;
    sum.runs_nowhere =
        sum.runs_nowhere ||
        (pool.watched_since && now - *pool.watched_since >= suspect_after && !pool.has_running_instance(now));
  }
  return all;
}

}  // namespace quorate
