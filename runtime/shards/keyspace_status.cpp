// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/keyspace_status.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/capacity_status.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr const char* pruning_text = "splitting: it erases the keys of its sibling";

/// A child's replicas start in an epoch that ends at once. Those that have yet to report the next one are still starting.
void excuse_new_replicas(shard_health& health, const shards::Shard& row, const shard_view& view) {
  if (row.parent() == 0 || !view.map->find(group_id{row.parent()}) || serving_parent(row, *view.map))
    return;
  for (auto& one : health.replicas)
    if (const auto* report = find_report(view.reports, one.node, group_id{row.group()});
        one.state == replica_state::catching_up && report != nullptr &&
        report->epoch.value <= first_epoch_of_child)
      one.state = replica_state::starting;
}

struct described_wait {
  std::string why;  ///< empty if the shard is stable
  shard_wait waits_for = shard_wait::progress;

  void put_into(shard_placement& out) const {
    out.why = why;
    out.waits_for = why.empty() ? shard_wait::nothing : waits_for;
  }
};

described_wait until_operator_acts(std::string why) {
  return {std::move(why), shard_wait::operator_action};
}

/// Describes one row.
class row_examiner {
public:
  row_examiner(const shards::Shard& row, std::uint32_t replicas, const shard_map& map,
               const cluster_nodes& nodes, const reports_by_node& reports = {})
      : row_(row), replicas_(replicas), map_(map), nodes_(nodes),
        members_(newest_epoch_of(row, reports).members) {}

  [[nodiscard]] shard_placement status() const {
    shard_placement out;
    out.shard = row_.shard();
    out.group = group_id{row_.group()};
    out.target = targets([](node_id) { return true; });
    out.members = targets([&](node_id id) { return is_member(id); });
    std::vector<std::string> silent;
    for (const auto& holder : row_.holders()) {
      const node_id id{holder.id()};
      if (is_member(id) && !is_target(row_, id))
        out.members.push_back(holder.name());
      if (is_member(id) && is_silent(id))
        silent.push_back(holder.name());
    }
    out.available = 2 * silent.size() < out.members.size();
    obstacle().put_into(out);
    out.stable = out.why.empty();
    if (!out.available && !row_.lost())
      until_operator_acts("no majority of its members is reachable; " + waiting_for(listed(silent)))
          .put_into(out);
    if (row_.upload() != 0) {
      out.available = false;
      out.why.insert(0, std::string{restoring_words} + ": ");
      out.waits_for = std::max(out.waits_for, shard_wait::progress);
    }
    return out;
  }

  [[nodiscard]] described_wait obstacle() const {
    if (row_.lost())
      return until_operator_acts(why_lost(row_, nodes_));
    if (row_.dropping())
      return {row_.ended() ? "it has ended, and waits for the other shards to end" : "it is ending"};
    if (is_handover_pending(row_, map_))
      return {"splitting: it takes over from shard " + std::to_string(row_.shard() / 2) + " of " +
              std::to_string(row_.shards() / 2)};
    if (!is_stable(row_))
      return move_obstacle();
    if (const auto leaving = targets([&](node_id id) { return is_leaving(id); }); !leaving.empty())
      return until_operator_acts(waiting_for("a node that can take over from " + listed(leaving)));
    const auto have = static_cast<std::uint32_t>(row_.target_size());
    if (have == replicas_)
      return {row_.pruning() ? pruning_text : ""};
    return {"it has " + std::to_string(have) + " of " + std::to_string(replicas_) + " replicas; " +
                waiting_for(have < replicas_ ? awaited_node : awaited_plan),
            have < replicas_ ? shard_wait::replica_node : shard_wait::progress};
  }

private:
  [[nodiscard]] bool is_member(node_id id) const { return std::ranges::count(members_, id) > 0; }
  [[nodiscard]] bool is_silent(node_id id) const { return !nodes_.contains(id) || map_.is_unheard(id); }
  [[nodiscard]] bool is_leaving(node_id id) const {
    const auto node = nodes_.find(id);
    return node == nodes_.end() || map_.is_draining(id) ||
           (!node->second->zone().empty() && !node->second->holds_shards());
  }

  template <class Predicate>
  [[nodiscard]] std::vector<std::string> targets(Predicate matches) const {
    std::vector<std::string> names;
    for (const auto& node : row_.target())
      if (matches(node_id{node.id()}))
        names.push_back(node.name());
    return names;
  }

  [[nodiscard]] described_wait move_obstacle() const {
    if (const auto names = targets([&](node_id id) { return !is_member(id) && is_silent(id); });
        !names.empty())
      return until_operator_acts(waiting_for(listed(names) + " to become reachable"));
    if (const auto names = targets([&](node_id id) { return !is_member(id) && map_.is_full(id); });
        !names.empty())
      return until_operator_acts(waiting_for("disk space on " + listed(names)));
    if (const auto names = targets([&](node_id id) { return !is_member(id); }); !names.empty())
      return {"copying to " + listed(names)};
    return {"beginning a new epoch"};
  }

  const shards::Shard& row_;
  std::uint32_t replicas_;
  const shard_map& map_;
  const cluster_nodes& nodes_;
  std::vector<node_id> members_;
};

/// "the replica on n2 is quarantined", for each replica that `matches`.
template <class Predicate>
std::string replica_faults(const shard_health& health, Predicate matches) {
  std::vector<std::string> faults;
  for (const auto& one : health.replicas)
    if (matches(one))
      faults.push_back(std::string{replica_fault_words} + " " + one.name + " is " + state_text(one.state));
  return faults.empty() ? std::string{} : listed(faults);
}

described_wait why_unavailable(const shard_health& health) {
  std::vector<std::string> silent;
  for (const auto& one : health.replicas)
    if (one.member && one.state == replica_state::unreachable)
      silent.push_back(one.name);
  const auto faults = replica_faults(health, [](const replica_health& one) {
    return one.member && !can_vote(one.state) && one.state != replica_state::unreachable;
  });
  if (faults.empty())
    return until_operator_acts("no majority of its members is reachable; " + waiting_for(listed(silent)));
  return {"no majority of its members serves: " + faults +
              (silent.empty() ? "" : "; " + waiting_for(listed(silent))),
          silent.empty() ? shard_wait::repair : shard_wait::operator_action};
}

/// Corrects what the map says about a shard by what its replicas report.
void apply_health(shard_placement& out, const shards::Shard& row, shard_health health) {
  out.members.clear();
  std::vector<std::string> silent_targets;
  for (const auto& one : health.replicas) {
    if (one.member)
      out.members.push_back(one.name);
    if (one.state == replica_state::unreachable && is_target(row, one.node))
      silent_targets.push_back(one.name);
  }
  const auto faults = replica_faults(health, [](const replica_health& one) {
    return one.state == replica_state::quarantined || one.state == replica_state::stopped;
  });
  const auto restoring = row.upload() != 0;
  if (!health.available && !row.lost() && !restoring)
    why_unavailable(health).put_into(out);
  else if (!faults.empty())
    (out.why.empty() ? described_wait{faults, shard_wait::repair}
                     : described_wait{out.why + "; " + faults, out.waits_for})
        .put_into(out);
  else if (!is_stable(row) && !row.dropping() && !restoring &&
           2 * silent_targets.size() >= out.target.size() && !silent_targets.empty())
    until_operator_acts(waiting_for(listed(silent_targets) + " to become reachable")).put_into(out);
  out.stable = out.stable && faults.empty();
  out.available = health.available;
  out.health = std::move(health);
}

bool is_held_up_by_full_disks(const shards::Shard& row, const shard_view& view) {
  return !has_room_for_split(newest_epoch_of(row, view.reports).members, group_id{row.group()}, view.health,
                             view.reports);
}

/// The step at which the split of `keyspace`, whose shards are `described`, stands.
split_status split_step_of(const keyspace_entry& keyspace, const keyspace_status& described,
                           const shard_view& view, const capacity_status& capacity) {
  const auto& map = *view.map;
  const auto goal = described.split.shards;
  const auto about = [&](const shard_placement& shard) {
    return "shard " + std::to_string(shard.shard) + ": " + shard.why;
  };
  const auto count = [&](auto matches, const std::string& what) {
    const auto found =
        std::ranges::count_if(keyspace.shards, [&](const shard_row& row) { return matches(*row); });
    return found == 0
               ? ""
               : std::to_string(found) + " of " + std::to_string(keyspace.shards.size()) + " shards " + what;
  };
  if (const auto down = std::ranges::find(described.shards, false, &shard_placement::available);
      down != described.shards.end())
    return {goal, about(*down), true};
  const auto waits_for_room = [&](const shard_row& row) {
    const auto parent = map.unsealed_parent(*row);
    return (parent || row->pruning()) && is_held_up_by_full_disks(parent ? *parent : *row, view);
  };
  if (const auto row = std::ranges::find_if(keyspace.shards, waits_for_room); row != keyspace.shards.end())
    return {goal, "waiting for room: the disks of shard " + std::to_string((*row)->shard()) + " are full",
            true};
  if (auto why =
          count([&](const auto& row) { return is_handover_pending(row, map); }, "have yet to take over");
      !why.empty())
    return {goal, why + (described.split_refusal.empty() ? "" : "; refused: " + described.split_refusal)};
  for (const auto& row : keyspace.shards)
    if (!is_stable(*row))
      return {goal, "a move must finish first; " + about(described.shards[row->shard()])};
  if (auto why =
          count([](const auto& row) { return row.pruning(); }, "have yet to erase their siblings' keys");
      !why.empty())
    return {goal, std::move(why)};
  if (auto why = count([](const auto& row) { return !row.prepared(); }, "have yet to prepare"); !why.empty())
    return {goal, std::move(why)};
  if (auto why = capacity.why_cannot_double(keyspace, true); !why.empty())
    return {goal, "waiting for room: " + why, !capacity.why_cannot_double(keyspace, false).empty()};
  return {goal, "all shards are prepared"};
}

}  // namespace

keyspace_status status_of(const keyspace_entry& keyspace, const shard_view& view) {
  auto out = status_of(keyspace, *view.map, *view.record);
  const shard_judge judge{view};
  const capacity_status capacity{view};
  for (auto& shard : out.shards) {
    const auto& row = *keyspace.shards[shard.shard];
    auto health = judge.health_of(row);
    excuse_new_replicas(health, row, view);
    // The map may not show yet that a node has returned, or that the shard has other members.
    if (health.available && (!shard.available || !is_stable(row)))
      row_examiner{row, out.replicas, *view.map, judge.nodes(), view.reports}.obstacle().put_into(shard);
    apply_health(shard, row, std::move(health));
    if (!shard.stable && is_stable(row) && !row.lost() && !row.dropping() && shard.why != pruning_text)
      if (const auto why = capacity.why_shard_waits(row); !why.empty()) {
        shard.why += "; " + why;
        if (!needs_operator(shard.waits_for) && !capacity.why_replicas_stopped(row).empty())
          shard.waits_for = shard_wait::operator_action;
      }
  }
  if (out.split.shards != 0)
    out.split = split_step_of(keyspace, out, view, capacity);
  std::set<std::string> absent;
  for (const auto& parent : view.map->parents())
    if (parent->keyspace() == out.name && parent->ended())
      for (const auto node : absent_nodes_needing_parent(*parent, view))
        absent.insert(judge.nodes().at(node)->name());
  out.parents_kept_for.assign(absent.begin(), absent.end());
  out.stable = out.split.shards == 0 && std::ranges::all_of(out.shards, &shard_placement::stable);
  return out;
}

keyspace_status status_of(const keyspace_entry& keyspace, const shard_map& map, const wire::Epoch& record) {
  const auto& settings = keyspace.settings;
  keyspace_status out;
  out.name = settings.name();
  out.machine = settings.machine();
  out.protocol = settings.protocol();
  out.replicas = settings.replicas();
  out.dropping = settings.dropping();
  out.auto_shards = settings.auto_shards();
  out.split_refusal = settings.split_refusal();
  const auto is_pending = [&](const shard_row& row) { return is_handover_pending(*row, map); };
  if (!settings.dropping() && (settings.split_to() != 0 || std::ranges::any_of(keyspace.shards, is_pending)))
    out.split.shards = std::max(settings.shards(), settings.split_to());
  const auto nodes = nodes_in(record);
  for (const auto& row : keyspace.shards)
    out.shards.push_back(row_examiner{*row, settings.replicas(), map, nodes}.status());
  out.stable = out.split.shards == 0 && std::ranges::all_of(out.shards, &shard_placement::stable);
  return out;
}

}  // namespace quorate
