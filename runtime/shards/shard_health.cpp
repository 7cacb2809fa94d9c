// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_health.hpp"

#include "runtime/shards/map_split.hpp"
#include "runtime/shards/newest_members.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

void raise_load(std::optional<shard_load>& largest, const shard_load& load) {
  const auto before = largest.value_or(shard_load{});
  largest = {std::max(before.bytes, load.bytes), std::max(before.keys, load.keys),
             std::max(before.writes_per_second, load.writes_per_second),
             std::max(before.busy_percent, load.busy_percent)};
}

/// Whether a member of the parent has started the child without its state, and so needs a whole copy before it votes.
bool copies_inherited_state(const shards::Shard& row, node_id node, const replica_report& report) {
  return row.parent() != 0 && report.state == replica_state::copying && !has_inherited_state(report.epoch) &&
         std::ranges::count(row.first().members(), node.value, &wire::Member::id) > 0;
}

void halve_load(std::optional<shard_load>& load) {
  if (!load)
    return;
  load->bytes /= 2;
  load->busy_percent /= 2;
  load->writes_per_second /= 2;
  if (load->keys)
    *load->keys /= 2;
}

}  // namespace

bool is_taking_over(const shards::Shard& row, const shard_map& map) {
  const auto parent = row.parent() != 0 ? map.find(group_id{row.parent()}) : nullptr;
  return parent && parent->keyspace() == row.keyspace() && !map.is_succeeded(*parent);
}

std::string_view to_string(replica_state state) {
  constexpr std::array<std::string_view, 8> names{"starting",    "serving", "catching_up", "copying",
                                                  "quarantined", "stopped", "unreachable", "gone"};
  return names.at(static_cast<std::size_t>(state));
}

std::string state_text(replica_state state) {
  if (state == replica_state::gone)
    return "on a disk that has left the cluster";
  return state == replica_state::catching_up ? "catching up" : std::string{to_string(state)};
}

bool can_vote(replica_state state) {
  return state == replica_state::serving || state == replica_state::catching_up ||
         state == replica_state::starting;
}

std::size_t shard_health::members() const {
  return static_cast<std::size_t>(std::ranges::count(replicas, true, &replica_health::member));
}

std::size_t shard_health::serving() const {
  return static_cast<std::size_t>(
      std::ranges::count(replicas, replica_state::serving, &replica_health::state));
}

const replica_health* shard_health::find(node_id node) const {
  const auto found = std::ranges::find(replicas, node, &replica_health::node);
  return found == replicas.end() ? nullptr : &*found;
}

const replica_report* shard_judge::report_of(node_id node, const shards::Shard& row) const {
  return find_report(view_.reports, node, group_id{row.group()});
}

shard_epoch newest_epoch_of(const shards::Shard& row, const reports_by_node& reports) {
  shard_epoch newest;
  newest.number = visit_newest_members(row, reports, [&](node_id node) { newest.members.push_back(node); });
  return newest;
}

bool shard_judge::is_reachable(node_id node) const {
  const auto known = view_.health.find(node);
  if (known == view_.health.end())
    return !view_.map->is_unheard(node);
  if (!known->second.reachable || !view_.majority || !view_.map->is_unheard(node))
    return known->second.reachable;
  // A peer that this node has just begun to watch is only presumed reachable, so it takes proof to overrule the map. A voter's
  // report is one, because nobody else passes it on.
  const auto& voters = view_.record->members();
  return view_.reports.contains(node) &&
         std::ranges::find(voters, node.value, &wire::Member::id) != voters.end();
}

bool shard_judge::is_down(node_id node) const {
  // Without a majority, group 0 cannot record that a node is unheard.
  return !is_reachable(node) && (view_.map->is_unheard(node) || !view_.majority);
}

replica_state shard_judge::state_of(node_id node, bool member, const shards::Shard& row,
                                    epoch_id newest) const {
  if (!nodes_.contains(node))
    return replica_state::gone;
  if (!is_reachable(node))
    return replica_state::unreachable;
  const auto* report = report_of(node, row);
  if (report == nullptr) {
    const auto all = view_.reports.find(node);
    if (all != view_.reports.end() && !all->second->partial)
      return replica_state::starting;
    return member ? replica_state::serving : replica_state::copying;
  }
  if (report->state == replica_state::starting || report->state >= replica_state::quarantined)
    return report->state;
  if (!member)
    return replica_state::copying;
  if (report->epoch < newest)
    return copies_inherited_state(row, node, *report) ? replica_state::copying : replica_state::catching_up;
  // The epoch lists it, and it still does not vote: it lacks the state that the epoch begins with.
  return report->state == replica_state::copying && report->epoch == newest ? replica_state::stopped
                                                                            : report->state;
}

shard_health shard_judge::health_of(const shards::Shard& row) const {
  const auto parent = serving_parent(row, *view_.map);
  if (!parent)
    return own_health_of(row);
  auto health = own_health_of(*parent);
  halve_load(health.load);
  for (auto& one : health.replicas)
    halve_load(one.load);
  return health;
}

shard_health shard_judge::own_health_of(const shards::Shard& row) const {
  const auto newest = newest_epoch_of(row, view_.reports);
  shard_health out;
  std::size_t voting = 0;
  std::size_t repairing = 0;
  const auto add = [&](const wire::Member& holder) {
    const node_id node{holder.id()};
    if (out.find(node) != nullptr)
      return;
    const auto member = std::ranges::find(newest.members, node) != newest.members.end();
    auto& one = out.replicas.emplace_back(
        replica_health{node, holder.name(), member, state_of(node, member, row, newest.number)});
    const auto* report = report_of(node, row);
    if (report != nullptr && one.state < replica_state::unreachable && one.state != replica_state::starting &&
        !view_.reports.at(node)->partial)
      one.load = report->load;
    if (one.load && one.state == replica_state::serving)
      raise_load(out.load, *one.load);
    if (!member)
      return;
    // A node that only this one cannot reach still votes, unless it has last reported otherwise.
    const auto cut_off = one.state == replica_state::unreachable && !is_down(node) &&
                         (report == nullptr || report->state < replica_state::quarantined);
    voting += can_vote(one.state) || cut_off ? 1U : 0U;
    repairing += one.state == replica_state::quarantined || one.state == replica_state::copying ? 1U : 0U;
  };
  std::ranges::for_each(row.target(), add);
  std::ranges::for_each(row.holders(), add);
  const auto members = newest.members.size();
  const auto without_data = row.lost() || row.upload() != 0;
  out.available = 2 * voting > members && !without_data;
  // One sound replica is enough to repair the members that are quarantined or have no state.
  const auto repairs_itself = voting > 0 && 2 * (voting + repairing) > members;
  out.restorable = without_data || !repairs_itself;
  return out;
}

}  // namespace quorate
