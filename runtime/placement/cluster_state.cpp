// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/cluster_state.hpp"

#include "actors/ensure.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/shards/newest_members.hpp"
#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A plan of this many moves fits into one command. The next plan has the rest.
constexpr int plan_moves_max = 4'096;
/// Programs that know this feature level report their room, whatever the cluster's level is.
constexpr std::uint32_t room_reported_from_level = 6;

/// `nodes` are sorted by ID. Null if the node is not among them.
const node_state* find_node_state(std::span<const node_state> nodes, node_id id) {
  const auto found = std::ranges::lower_bound(nodes, id, {}, &node_state::id);
  return found != nodes.end() && found->id == id ? &*found : nullptr;
}

void judge_health(node_state& node, const shard_view& view, node_id self, bool at_member) {
  node.unheard = view.map->is_unheard(node.id);
  node.full = view.map->is_full(node.id);
  if (!at_member)
    return;
  const auto found = view.health.find(node.id);
  const auto health = found == view.health.end() ? node_health{} : found->second;
  // Members that cannot reach a node leave the recorded health alone, so that they do not undo each other's
  // updates.
  if (health.unheard) {
    node.unheard = true;
  } else if (health.reachable || node.id == self) {
    node.unheard = false;
    node.full = health.disk >= disk_level::full;
  } else {
    node.unreachable = true;
  }
}

/// Whether the node will say how much room it has, but has not done so yet. Only members get every node's report.
bool is_room_awaited(const node_state& node, const shard_view& view, node_id self) {
  const auto reports = view.reports.contains(self) && node.described->level() >= room_reported_from_level;
  return reports && is_member(*view.record, self) && !node.room().replicas_max;
}

/// False if the node's program is too old to report sizes, or if it has no disk to measure.
bool reports_sizes(const node_state& node) {
  const auto room = node.room();
  return node.described->level() >= room_reported_from_level && (room.free_bytes || !room.replicas_max);
}

/// Whether a shard of unknown size should wait for a report. It does unless the only members that it could be copied
/// from will never send one. A member in any state may lack a size, because stores are measured periodically.
bool is_size_awaited(const shards::Shard& row, std::span<const node_state> nodes,
                     const reports_by_node& reports) {
  auto has_unmeasured_source = false;
  auto has_measured_source = false;
  visit_newest_members(row, reports, [&](node_id id) {
    const auto* node = find_node_state(nodes, id);
    if (node == nullptr || node->unheard || is_stopped(reports, node->id, group_id{row.group()}))
      return;
    if (reports_sizes(*node))
      has_measured_source = true;
    else
      has_unmeasured_source = true;
  });
  return has_measured_source || !has_unmeasured_source;
}

/// Keeps the keyspace's shards of unknown size, which would seem to fit anywhere, from starting a copy to a limited disk.
/// A copy that has begun goes on, and counts with the size of the keyspace's largest shard, or its own last one if that
/// is larger. Closing its destination instead would let one unavailable shard block the repair of the others.
void await_sizes(placement_keyspace& keyspace, std::span<const shard_row> rows,
                 std::span<const node_state> nodes, const reports_by_node& reports) {
  ENSURE(rows.size() == keyspace.shards.size(), "the placement of " + keyspace.name + " lacks shards");
  std::uint64_t largest = 0;
  for (const auto& shard : keyspace.shards)
    largest = std::max(largest, shard.bytes);
  for (const auto& row : rows) {
    auto& shard = keyspace.shards[row->shard()];
    if (shard.bytes > 0 || shard.fixed || shard.members.empty() || !is_size_awaited(*row, nodes, reports))
      continue;
    shard.bytes = std::max(largest, shard_bytes(*row, reports));
    for (const auto& node : nodes)
      if (node.room().free_bytes && !is_target(*row, node.id))
        shard.barred.insert(node.id);
  }
}

/// `replacing`: nodes that are unheard for `replace_after` lose their replicas.
node_standing standing_of(const node_state& node, const shard_map& map, const planner_setup& setup,
                          duration unheard_for, bool replacing) {
  if (map.is_draining(node.id) || (node.is_described() && !node.described->holds_shards()))
    return node_standing::leaving;
  if (node.unheard && replacing && unheard_for >= setup.replace_after)
    return node_standing::leaving;
  if (node.unheard && unheard_for >= setup.shards.give_up_after)
    return node_standing::overdue;
  if (node.unheard || node.unreachable || node.joining || !node.is_described())
    return node_standing::absent;
  return node.full ? node_standing::full : node_standing::open;
}

/// Group 0's level if the programs of all target nodes have it, or else the row's.
std::uint32_t level_for(const shards::Shard& row, std::span<const node_id> target, const wire::Epoch& record,
                        std::span<const node_state> nodes) {
  const auto lacks_it = [&](node_id id) {
    const auto* node = find_node_state(nodes, id);
    return node != nullptr && node->described->level() < record.level();
  };
  return row.level() >= record.level() || std::ranges::any_of(target, lacks_it) ? row.level()
                                                                                : record.level();
}

/// A stopped replica does not execute deletes. If its shard has shrunk to half, the only way to free the space is to erase
/// the replica, which is allowed while a majority of the full number of replicas serves.
std::map<node_id, std::uint64_t> outdated_replicas(const shards::Shard& row, std::uint32_t replicas,
                                                   std::uint64_t bytes, std::span<const node_state> nodes,
                                                   const reports_by_node& reports) {
  std::map<node_id, std::uint64_t> savings;
  std::uint32_t serving = 0;
  visit_newest_members(row, reports, [&](node_id id) {
    const auto* node = find_node_state(nodes, id);
    const auto* report = find_report(reports, id, group_id{row.group()});
    if (report == nullptr || node == nullptr || node->standing > node_standing::full)
      return;
    if (report->state == replica_state::serving && is_target(row, node->id))
      ++serving;
    else if (report->state == replica_state::stopped && node->full && report->load.bytes > 2 * bytes)
      savings.emplace(node->id, report->load.bytes - bytes);
  });
  if (serving < 2 || 2 * serving <= replicas)
    savings.clear();
  return savings;
}

std::map<node_id, std::uint64_t> bytes_missed_by_stopped_replicas(const shard_map& map,
                                                                  const reports_by_node& reports) {
  std::map<node_id, std::uint64_t> missed;
  for (const auto& row : map.rows())
    for (const auto& holder : row->holders())
      if (const auto* report = find_report(reports, node_id{holder.id()}, group_id{row->group()});
          report != nullptr && report->state == replica_state::stopped) {
        const auto bytes = shard_bytes(*row, reports);
        missed[node_id{holder.id()}] += bytes - std::min(bytes, report->load.bytes);
      }
  return missed;
}

}  // namespace

bool node_state::can_run(const shards::Keyspace& keyspace) const {
  const auto& machines = described->machines();
  const auto& protocols = described->protocols();
  return std::ranges::find(machines, keyspace.machine()) != machines.end() &&
         (protocols.empty() || std::ranges::find(protocols, keyspace.protocol()) != protocols.end());
}

std::vector<node_state> node_states(const shard_view& view, const planner_setup& setup,
                                    const unheard_durations& unheard_for) {
  std::set<node_id> joining;
  for (const auto& one : view.record->observers())
    if (one.purpose() == wire::Observer::JOINING)
      joining.emplace(one.node().id());
  const auto at_member = is_member(*view.record, setup.self);
  std::vector<node_state> nodes;
  for (const auto& [id, described] : nodes_in(*view.record)) {
    nodes.push_back({id, described, joining.contains(id)});
    judge_health(nodes.back(), view, setup.self, at_member);
    if (const auto report = view.reports.find(id); report != view.reports.end())
      nodes.back().report = report->second;
  }
  for (const auto& parent : view.map->parents())
    for (const auto& holder : parent->holders())
      if (const auto found = std::ranges::lower_bound(nodes, node_id{holder.id()}, {}, &node_state::id);
          found != nodes.end() && found->id.value == holder.id())
        ++found->parents;
  // When this many are unheard, the network is a likelier cause than their disks, and copying would overload
  // the rest.
  const auto unheard = static_cast<std::size_t>(std::ranges::count_if(nodes, &node_state::unheard));
  const auto replacing = setup.replace_after > duration{0} && 3 * unheard < nodes.size();
  for (auto& node : nodes) {
    const auto since = unheard_for.find(node.id);
    node.standing = standing_of(node, *view.map, setup,
                                since == unheard_for.end() ? duration{0} : since->second, replacing);
    node.is_room_awaited = is_room_awaited(node, view, setup.self);
    if (node.standing == node_standing::open && node.is_room_awaited)
      node.standing = node_standing::absent;
  }
  return nodes;
}

std::vector<placement_node> placement_nodes(std::span<const node_state> nodes) {
  std::vector<placement_node> out;
  out.reserve(nodes.size());
  for (const auto& node : nodes) {
    const auto room = node.room();
    // Parents take room, but do not count for balance: replicas would move away for a minute, and then back.
    const std::size_t limit = room.replicas_max.value_or(limits::replicas_of_node_max);
    // A full node that does not say by how much sheds all that it can.
    out.push_back({node.id, node.is_described() ? node.described->zone() : node.described->name(),
                   node.standing, limit - std::min(limit, node.parents), room.free_bytes,
                   node.full ? room.excess_bytes.value_or(UINT64_MAX) : 0});
  }
  return out;
}

placement_keyspace placement_of(const shards::Keyspace& keyspace, std::span<const node_state> nodes) {
  placement_keyspace out{keyspace.name(), keyspace.replicas()};
  for (const auto& node : nodes)
    if (node.is_described() && !node.can_run(keyspace))
      out.unable.insert(node.id);
  return out;
}

std::vector<placement_keyspace> placement_of(const shard_map& map, std::span<const node_state> nodes) {
  std::vector<placement_keyspace> out;
  out.reserve(map.keyspaces().size());
  reports_by_node reports;
  for (const auto& node : nodes)
    if (node.report && !node.unheard)
      reports.emplace_hint(reports.end(), node.id, node.report);
  for (const auto& [name, keyspace] : map.keyspaces()) {
    auto& list = out.emplace_back(placement_of(keyspace.settings, nodes)).shards;
    for (const auto& row : keyspace.shards) {
      auto& shard = list.emplace_back();
      for (const auto& node : row->target())
        shard.target.emplace_back(node.id());
      shard.members = newest_epoch_of(*row, reports).members;
      for (const auto id : row->stable_members())
        if (std::ranges::count(shard.members, node_id{id}) == 0)
          shard.departed.emplace(id);
      shard.fixed = row->lost() || row->dropping() || is_taking_over(*row, map);
      shard.pinned = row->pruning();
      shard.bytes = shard_bytes(*row, reports);
      shard.outdated = outdated_replicas(*row, keyspace.settings.replicas(), shard.bytes, nodes, reports);
    }
  }
  return out;
}

bool is_barred_until_measured(const shards::Shard& row, std::span<const node_state> nodes,
                              const reports_by_node& reports) {
  const auto is_limited_destination = [&](const node_state& node) {
    return node.standing == node_standing::open && node.room().free_bytes && !is_target(row, node.id);
  };
  return shard_bytes(row, reports) == 0 && is_size_awaited(row, nodes, reports) &&
         std::ranges::any_of(nodes, is_limited_destination);
}

bool is_split_space_unknown(const shards::Shard& row, std::span<const node_state> nodes,
                            const reports_by_node& reports) {
  const auto is_size_unknown = shard_bytes(row, reports) == 0 && is_size_awaited(row, nodes, reports);
  return std::ranges::any_of(row.target(), [&](const wire::Member& member) {
    const auto* node = find_node_state(nodes, node_id{member.id()});
    return node != nullptr && !node->unheard &&
           (node->is_room_awaited || (is_size_unknown && node->room().free_bytes));
  });
}

std::vector<std::string> features_for(const shards::Keyspace& keyspace, const wire::Epoch& record) {
  if (keyspace.machine() != actor_keyspace_machine)
    return {};
  return feature_entries(common_features(record));
}

std::optional<shards::Command::Plan> make_plan(const shard_view& view, std::span<const node_state> nodes,
                                               const move_history& history) {
  const auto& map = *view.map;
  shards::Command::Plan plan;
  plan.set_expect(map.version());
  auto& health = *plan.mutable_health();
  for (const auto& node : nodes) {
    if (node.unheard)
      health.add_unheard(node.id.value);
    if (node.full)
      health.add_full(node.id.value);
  }

  auto placed = placement_of(map, nodes);
  // A copy can finish before its node has measured the space that it took, and so can a clone.
  auto unmeasured = space_promised_to_splits(map, view.reports);
  for (auto& keyspace : placed)
    for (const auto& row : map.find(keyspace.name)->shards) {
      auto& shard = keyspace.shards[row->shard()];
      shard.barred = history.barred(group_id{row->group()});
      shard.bytes = std::max(shard.bytes, history.bytes_before_move(group_id{row->group()}));
      for (const auto node : shard.members)
        if (const auto* report = find_report(view.reports, node, group_id{row->group()});
            report != nullptr ? report->load.bytes == 0
                              : view.reports.contains(node) && !view.reports.at(node)->partial)
          unmeasured[node] += history.bytes_before_move(group_id{row->group()});
      std::erase_if(shard.outdated, [&](const auto& one) { return history.has_just_filled(one.first); });
    }
  for (auto& keyspace : placed)
    await_sizes(keyspace, map.find(keyspace.name)->shards, nodes, view.reports);
  auto candidates = placement_nodes(nodes);
  auto missed = bytes_missed_by_stopped_replicas(map, view.reports);
  for (auto& node : candidates) {
    if (node.free_bytes) {
      // A node that keeps a paused replica also needs room for what that has missed.
      const auto lacking = missed[node.id] - std::min(missed[node.id], *node.free_bytes);
      node.excess_bytes += std::min(lacking, UINT64_MAX - node.excess_bytes);
      *node.free_bytes -= std::min(*node.free_bytes, unmeasured[node.id] + missed[node.id]);
      // Otherwise balancing would return the replica, since a member seems to have nothing to copy.
      if (lacking > 0 && node.standing == node_standing::open)
        node.standing = node_standing::full;
    }
    if (history.is_erasing(node.id))
      node.excess_bytes = 0;
  }
  place_replicas(candidates, placed);
  for (const auto& keyspace : placed) {
    const auto& rows = map.find(keyspace.name)->shards;
    for (std::size_t i = 0; i < rows.size() && plan.moves_size() < plan_moves_max; ++i) {
      const auto& row = *rows[i];
      const auto& target = keyspace.shards[i].target;
      if (keyspace.shards[i].fixed || target.empty())
        continue;
      const auto level = level_for(row, target, *view.record, nodes);
      if (level == row.level() &&
          std::ranges::equal(target, row.target(), {}, &node_id::value, &wire::Member::id))
        continue;
      auto& move = *plan.add_moves();
      move.set_group(row.group());
      move.set_level(level);
      for (const auto node : target)
        move.add_target(node.value);
    }
  }
  for (const auto& [name, keyspace] : map.keyspaces()) {
    const auto wanted = features_for(keyspace.settings, *view.record);
    if (keyspace.settings.dropping() || std::ranges::equal(wanted, keyspace.settings.features()))
      continue;
    auto& features = *plan.add_features();
    features.set_keyspace(name);
    features.mutable_entries()->Add(wanted.begin(), wanted.end());
  }
  const auto& recorded = map.head().health();
  if (plan.moves().empty() && plan.features().empty() && !map.head().surveying() &&
      std::ranges::equal(health.unheard(), recorded.unheard()) &&
      std::ranges::equal(health.full(), recorded.full()))
    return std::nullopt;
  return plan;
}

}  // namespace quorate
