// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/split_planner.hpp"

#include "runtime/shards/capacity_status.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace quorate {

namespace {

constexpr duration split_step_repeat_after = std::chrono::seconds{1};

bool is_ready_to_double(const keyspace_entry& keyspace, const shard_view& view,
                        std::span<const node_state> nodes) {
  const auto is_ready = [&](const shard_row& row) {
    // The moves that spread the children of the last doubling are planned only once their sizes are known.
    return is_stable(*row) && row->prepared() && !row->pruning() && !row->lost() && row->upload() == 0 &&
           !is_taking_over(*row, *view.map) && !is_split_space_unknown(*row, nodes, view.reports) &&
           (row->parent() == 0 || !is_barred_until_measured(*row, nodes, view.reports));
  };
  return keyspace.settings.split_to() > keyspace.settings.shards() &&
         std::ranges::all_of(keyspace.shards, is_ready) &&
         capacity_status{view}.why_cannot_double(keyspace, true).empty();
}

split_planner::step doubling_of(const shards::Keyspace& keyspace, duration wall_time) {
  shards::Command command;
  auto& doubling = *command.mutable_doubling();
  doubling.set_name(keyspace.name());
  doubling.set_created(keyspace.created());
  doubling.set_shards(keyspace.shards());
  doubling.set_now_ms(static_cast<std::uint64_t>(wall_time / std::chrono::milliseconds{1}));
  return {std::move(command), "doubling the keyspace " + keyspace.name() + " to " +
                                  std::to_string(2 * keyspace.shards()) + " shards"};
}

split_planner::step automatic_split_of(const shards::Keyspace& keyspace, const split_advice& advice) {
  shards::Command command;
  auto& split = *command.mutable_split();
  split.set_name(keyspace.name());
  split.set_created(keyspace.created());
  split.set_shards(advice.shards);
  return {std::move(command), "splitting the keyspace " + keyspace.name() + " into " +
                                  std::to_string(advice.shards) + " shards, because " + advice.why};
}

split_facts split_facts_of(const keyspace_entry& keyspace, const shard_view& view,
                           std::span<const node_state> nodes) {
  split_facts facts{keyspace.settings.replicas()};
  for (const auto& node : nodes)
    if (node.standing != node_standing::leaving && node.can_run(keyspace.settings))
      ++facts.nodes;
  facts.cores = fewest_cores(view);
  const shard_judge judge{view};
  for (const auto& row : keyspace.shards) {
    const auto load = judge.health_of(*row).load.value_or(shard_load{});
    facts.add_shard(load.bytes, load.busy_percent, row->pruning());
  }
  for (const auto& row : view.map->rows())
    if (row->keyspace() != keyspace.settings.name())
      for (const auto& node : row->target())
        facts.add_other(node.name());
  return facts;
}

/// A time in the future counts by its distance too, so that a wrong clock does not stop splits for good.
duration rest_after_split(const shards::Keyspace& keyspace, duration interval, duration wall_time) {
  if (keyspace.split_ms() == 0)
    return {};
  const auto now_ms = static_cast<std::uint64_t>(wall_time / std::chrono::milliseconds{1});
  const auto age_ms = std::max(now_ms, keyspace.split_ms()) - std::min(now_ms, keyspace.split_ms());
  if (std::cmp_greater_equal(age_ms, interval / std::chrono::milliseconds{1}))
    return {};
  return interval - std::chrono::milliseconds{static_cast<std::int64_t>(age_ms)};
}

/// Whether the keyspace has all its data, and the cluster knows which nodes it can count on.
bool is_calm_for_split(const keyspace_entry& keyspace, std::span<const node_state> nodes) {
  const auto is_missing = [](const node_state& node) {
    return node.unheard || node.unreachable || node.standing == node_standing::absent;
  };
  const auto lacks_data = [](const shard_row& row) { return row->lost() || row->upload() != 0; };
  return std::ranges::none_of(nodes, is_missing) && std::ranges::none_of(keyspace.shards, lacks_data);
}

}  // namespace

split_planner::outlook split_planner::look(const shard_view& view, std::span<const node_state> nodes,
                                           const shard_settings& settings, time_point now,
                                           duration wall_time) {
  const auto& map = *view.map;
  outlook out;
  finish_parents(view, settings.keep_parents_for, now, out);
  auto before = std::exchange(shortages_, {});
  for (const auto& [name, keyspace] : map.keyspaces()) {
    if (keyspace.settings.dropping())
      continue;
    if (!out.due && is_ready_to_double(keyspace, view, nodes))
      out.due = doubling_of(keyspace.settings, wall_time);
    if (!keyspace.settings.auto_shards() || map.is_splitting(keyspace))
      continue;
    const auto advice =
        follow_shortage(keyspace.settings, split_facts_of(keyspace, view, nodes), before, now);
    if (advice.why.empty())
      continue;
    const auto at = std::max(shortages_.at(name).since + settings.split_after,
                             now + rest_after_split(keyspace.settings, settings.split_interval, wall_time));
    if (at > now)
      out.next = std::min(out.next, at);
    else if (!out.due && is_calm_for_split(keyspace, nodes) &&
             capacity_status{view}.why_cannot_double(keyspace, true).empty())
      out.due = automatic_split_of(keyspace.settings, advice);
  }
  if (out.due && map.version() == submitted_at_version_ && now < repeat_at_)
    return {std::nullopt, std::min(out.next, repeat_at_)};
  return out;
}

std::vector<std::uint64_t> split_planner::shortage::average_with(std::vector<std::uint64_t> sample,
                                                                 time_point now) {
  auto average = sample;
  for (std::size_t shard = 0; shard < busy.size() && now > since; ++shard) {
    busy[shard] += (now - sampled_at) / 100 * static_cast<duration::rep>(busy_percent[shard]);
    // Rounded, since the sum is a little low.
    average[shard] = static_cast<std::uint64_t>(
        std::lround(100 * std::chrono::duration<double>{busy[shard]} / (now - since)));
  }
  sampled_at = now;
  busy_percent = std::move(sample);
  return average;
}

split_advice split_planner::follow_shortage(const shards::Keyspace& keyspace, const split_facts& facts,
                                            std::map<std::string, shortage>& before, time_point now) {
  const auto shards = facts.busy_percent.size();
  if (auto known = before.extract(keyspace.name());
      known && known.mapped().created == keyspace.created() && known.mapped().busy.size() == shards) {
    auto lasting = facts;
    lasting.busy_percent = known.mapped().average_with(facts.busy_percent, now);
    // The wait begins again while nodes keep joining, so that one request reaches the final number.
    if (auto advice = advise_split(std::move(lasting)); advice.shards == known.mapped().wanted) {
      shortages_.insert(std::move(known));
      return advice;
    }
  }
  auto advice = advise_split(facts);
  if (!advice.why.empty())
    shortages_[keyspace.name()] = {keyspace.created(),           advice.shards, now, now, facts.busy_percent,
                                   std::vector<duration>(shards)};
  return advice;
}

void split_planner::finish_parents(const shard_view& view, duration keep_for, time_point now, outlook& out) {
  const auto& map = *view.map;
  const auto before = std::exchange(succeeded_since_, {});
  shards::Command command;
  for (const auto& parent : map.parents()) {
    if (!map.is_succeeded(*parent) || parent->dropping())
      continue;
    const group_id group{parent->group()};
    const auto since = succeeded_since_[group] = before.contains(group) ? before.at(group) : now;
    if (now < since + keep_for)
      out.next = std::min(out.next, since + keep_for);
    else if (nodes_needing_parent(*parent, view).empty() && !is_read_by_backup(*parent, view))
      command.mutable_finish()->add_parents(group.value);
  }
  if (command.has_finish())
    out.due = {command,
               "removing " + std::to_string(command.finish().parents_size()) + " shards that were split"};
}

void split_planner::submitted(const shards::Command& command, const shard_map& map, time_point now) {
  submitted_at_version_ = map.version();
  repeat_at_ = now + split_step_repeat_after;
  // A machine may refuse the split before the next plan sees it.
  if (command.has_split())
    shortages_.erase(command.split().name());
}

}  // namespace quorate
