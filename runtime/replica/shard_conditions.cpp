// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_conditions.hpp"

#include "runtime/members/epoch_lookup.hpp"

#include <algorithm>

namespace quorate {

shard_view shard_conditions::view() const {
  auto current = beliefs_ != nullptr ? *beliefs_ : shard_view{};
  current.map = map_;
  current.record = std::make_shared<const wire::Epoch>(record_);
  return current;
}

status shard_conditions::check_not_draining(const cluster_wish& request,
                                            const reconfiguration_plan& plan) const {
  if (!map_ || map_->head().draining().empty())
    return {};
  for (const auto id : plan.members) {
    const auto name = name_in_epoch(record_, id);
    const auto is_named = request.what == cluster_wish::kind::members ||
                          (request.what == cluster_wish::kind::add && name == request.node.name);
    if (is_named && map_->is_draining(node_id{id}))
      return failure{errc::bad_members, std::string{name}
                                            .append(" is being removed; to keep it, first run quorate member "
                                                    "cancel-removal ")
                                            .append(name)};
  }
  return {};
}

std::optional<shard_obstacle> shard_conditions::obstacle_to(const cluster_wish& request,
                                                            const reconfiguration_plan& plan) const {
  // The executor refuses a removal until the node's replicas have moved.
  if (!has_keyspaces() || request.force || request.what == cluster_wish::kind::remove)
    return std::nullopt;
  std::set<node_id> leaving;
  const auto note_if = [&](const wire::Member& node, bool leaves) {
    if (leaves && !map_->is_abandoned(node_id{node.id()}))
      leaving.emplace(node.id());
  };
  for (const auto& node : record_.members())
    note_if(node, plan.newcomer
                      ? node.name() == plan.newcomer->name && request.what == cluster_wish::kind::replace
                      : !std::ranges::binary_search(plan.members, node.id()));
  for (const auto& observer : record_.observers())
    note_if(observer.node(), plan.newcomer && observer.node().name() == plan.newcomer->name);
  // Dropping a holder that still responds is refused elsewhere, with a better remedy.
  if (beliefs_ != nullptr && request.what != cluster_wish::kind::replace)
    std::erase_if(leaving, [&](node_id node) {
      const auto health = beliefs_->health.find(node);
      return health != beliefs_->health.end() && health->second.reachable && !map_->is_unheard(node);
    });
  return leaving.empty() ? std::nullopt : majority_at_risk(view(), leaving);
}

std::string shard_conditions::unfinished(const cluster_wish& request) const {
  const auto* successor = member_named(record_, request.node.name);
  if (!has_keyspaces() || request.what != cluster_wish::kind::replace || successor == nullptr)
    return {};
  const auto awaited =
      replicas_awaited(view(), node_id{successor->id()},
                       request.force ? awaited_by::forced_replacement : awaited_by::replacement);
  if (awaited.count == 0)
    return {};
  return std::to_string(awaited.count) + (awaited.count == 1 ? " shard replica" : " shard replicas") +
         " of " + request.node.name + " left; " + awaited.example;
}

}  // namespace quorate
