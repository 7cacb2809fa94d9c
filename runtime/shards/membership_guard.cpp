// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/membership_guard.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string shard_name(const shards::Shard& row) {
  return "shard " + std::to_string(row.shard()) + " of the keyspace " + row.keyspace();
}

/// The rows of the groups that serve the keys: an unsealed parent stands in for its children, which do not run yet.
std::vector<shard_row> rows_with_state(const shard_map& map) {
  std::vector<shard_row> rows;
  for (const auto& row : map.rows())
    if (const auto parent = map.unsealed_parent(*row); !parent)
      rows.push_back(row);
    else if (row->group() == parent->first_child())
      rows.push_back(parent);
  return rows;
}

/// Whether the members that `counts` accepts are a majority.
template <class Predicate>
bool majority_of_members(const shard_health& health, Predicate counts) {
  const auto counted = std::ranges::count_if(
      health.replicas, [&](const replica_health& one) { return one.member && counts(one); });
  return 2 * static_cast<std::size_t>(counted) > health.members();
}

bool is_in_cluster(const replica_health& replica) {
  return replica.state != replica_state::gone;
}

std::optional<shard_obstacle> risk_to(const shards::Shard& row, const shard_health& health,
                                      const std::set<node_id>& leaving) {
  const auto stays = [&](const replica_health& one) {
    return is_in_cluster(one) && !leaving.contains(one.node);
  };
  std::vector<std::string> needed;
  std::vector<std::string> absent;
  for (const auto& one : health.replicas)
    if (one.member && leaving.contains(one.node))
      needed.push_back(one.name);
    else if (one.member && stays(one) && !can_vote(one.state))
      absent.push_back(one.name);
  if (needed.empty() || !majority_of_members(health, is_in_cluster) ||
      majority_of_members(health,
                          [&](const replica_health& one) { return stays(one) && can_vote(one.state); }))
    return std::nullopt;
  const auto lasting = !majority_of_members(health, stays);
  return shard_obstacle{shard_name(row) + " has no majority without the old disk of " + listed(needed) +
                            (lasting ? ": start the node on that disk again"
                                     : ", until the replica on " + listed(absent) + " serves again") +
                            ". If the data is lost for good, restore or recover the keyspace first, or give "
                            "the disk up: quorate member "
                            "replace --force, or member remove --force for a node without a vote",
                        lasting};
}

/// Whether at most half of the nodes that hold shards are receiving replicas.
bool few_nodes_receive(const shard_view& view, const cluster_nodes& nodes) {
  std::set<std::uint32_t> receiving;
  for (const auto& row : view.map->rows()) {
    const auto members = newest_epoch_of(*row, view.reports).members;
    for (const auto& node : row->target())
      if (std::ranges::count(members, node_id{node.id()}) == 0)
        receiving.insert(node.id());
  }
  const auto holders =
      std::ranges::count_if(nodes, [](const auto& one) { return one.second->holds_shards(); });
  return 2 * std::ssize(receiving) <= holders;
}

}  // namespace

std::optional<shard_obstacle> majority_at_risk(const shard_view& view, const std::set<node_id>& leaving) {
  const shard_judge judge{view};
  std::optional<shard_obstacle> found;
  for (const auto& row : rows_with_state(*view.map)) {
    // A shard that is being restored has acknowledged nothing that its backup lacks.
    if (row->dropping() || row->upload() != 0 ||
        std::ranges::none_of(leaving, [&](node_id node) { return is_holder(*row, node); }))
      continue;
    auto risk = risk_to(*row, judge.health_of(*row), leaving);
    if (risk && risk->lasting)
      return risk;
    if (!found)
      found = std::move(risk);
  }
  return found;
}

awaited_replicas replicas_awaited(const shard_view& view, node_id node, awaited_by purpose) {
  const shard_judge judge{view};
  ENSURE(judge.nodes().contains(node), text(node) + " is not in the cluster");
  const auto& self = *judge.nodes().at(node);
  const auto for_readiness = purpose == awaited_by::readiness;
  // More replicas, or a drain, give most nodes something to copy. They must not all become unready at once.
  const auto additions_count = !for_readiness || few_nodes_receive(view, judge.nodes());
  const auto only_routes = for_readiness && !self.zone().empty() && !self.holds_shards();
  const auto is_predecessor = [&](const wire::Member& holder) {
    return holder.id() < node.value && holder.name() == self.name();
  };
  awaited_replicas out;
  for (const auto& row : rows_with_state(*view.map)) {
    const auto rebuilding = !only_routes && std::ranges::any_of(row->holders(), is_predecessor);
    const auto assigned = is_target(*row, node);
    if (row->dropping() || (!rebuilding && !assigned))
      continue;
    const auto health = judge.health_of(*row);
    const auto may_return = purpose == awaited_by::replacement && rebuilding && row->upload() == 0 &&
                            majority_of_members(health, is_in_cluster);
    if (health.restorable && !may_return)
      continue;
    const auto* own = assigned ? health.find(node) : nullptr;
    const auto lacking = own != nullptr && own->state != replica_state::serving;
    if (!rebuilding && !(lacking && (own->member || additions_count)))
      continue;
    if (lacking && (own->state == replica_state::stopped ||
                    (for_readiness && view.paused.contains(group_id{row->group()}))))
      ++out.stopped;
    if (++out.count > 1)
      continue;
    out.example = shard_name(*row) + (!health.available ? " has no majority"
                                      : lacking         ? " is " + state_text(own->state)
                                      : is_stable(*row) ? " waits for a node that can take it"
                                                        : " is being rebuilt");
  }
  return out;
}

bool most_holders_are_impaired(const shard_view& view) {
  const shard_judge judge{view};
  const auto is_full = [&](node_id node) {
    const auto known = view.health.find(node);
    return known != view.health.end() ? known->second.disk >= disk_level::full : view.map->is_full(node);
  };
  std::set<node_id> holders;
  std::set<node_id> impaired;
  for (const auto& row : rows_with_state(*view.map)) {
    if (row->dropping())
      continue;
    const auto health = judge.health_of(*row);
    for (const auto& one : health.replicas) {
      if (one.state >= replica_state::unreachable || !is_target(*row, one.node))
        continue;
      holders.insert(one.node);
      if (is_full(one.node) || (one.state != replica_state::serving && !health.restorable))
        impaired.insert(one.node);
    }
  }
  return 2 * impaired.size() > holders.size();
}

}  // namespace quorate
