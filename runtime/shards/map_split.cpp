// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_split.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_health.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Null if the keyspace is gone, is being dropped, or is another one of that name.
const keyspace_entry* keyspace_to_split(const shard_map& map, const std::string& name,
                                        std::uint64_t created) {
  const auto* found = map.find(name);
  return found != nullptr && found->settings.created() == created && !found->settings.dropping() ? found
                                                                                                 : nullptr;
}

void put_with_split_step(map_editor& editor, shards::Shard row, std::uint64_t step) {
  row.set_split_step(step);
  row.set_prepared(false);
  editor.put(std::move(row));
}

/// Stores the settings. If they begin, force or end a split, the shards are told to prepare or to cancel.
void put_split_settings(map_editor& editor, const shards::Keyspace& settings) {
  const auto [before, rows] = *editor.map().find(settings.name());
  editor.put(settings);
  if ((before.split_to() != 0) != (settings.split_to() != 0) ||
      before.split_forced() != settings.split_forced())
    for (const auto& row : rows)
      put_with_split_step(editor, *row, settings.split_to() != 0 ? editor.version() : 0);
}

status check_split_count(const map_editor& editor, const shards::Keyspace& settings, std::uint32_t shards) {
  const auto lead = "the keyspace " + quoted(settings.name()) + " cannot be split into " +
                    std::to_string(shards) + " shards: ";
  if (!descends_from(shards, settings.shards()) || shards > limits::shards_max)
    return failure{errc::invalid_command, lead + "use its " + std::to_string(settings.shards()) +
                                              " times a power of two, and at most " +
                                              std::to_string(limits::shards_max)};
  if (shards <= std::max(settings.shards(), settings.split_to()))
    return {};
  std::size_t replicas = 0;
  for (const auto& [name, keyspace] : editor.map().keyspaces())
    replicas += std::size_t{keyspace.settings.replicas()} *
                (name == settings.name() ? shards : keyspace.settings.shards());
  const auto holders =
      std::ranges::count_if(editor.nodes(), [](const auto& node) { return node.second->holds_shards(); });
  if (replicas <= static_cast<std::size_t>(holders) * limits::replicas_of_node_max)
    return {};
  return failure{errc::too_few_nodes, lead + "a node holds at most " +
                                          std::to_string(limits::replicas_of_node_max) +
                                          " shard replicas; add nodes first"};
}

status apply_split_request(map_editor& editor, const shards::Command::Split& command) {
  const auto* found = keyspace_to_split(editor.map(), command.name(), command.created());
  if (found == nullptr)
    return outdated_map();
  auto settings = found->settings;
  if (command.shards() < settings.shards() && descends_from(settings.shards(), command.shards()))
    return outdated_map();
  if (auto wrong = check_split_count(editor, settings, command.shards()))
    return wrong;
  const auto split_to = command.shards() == settings.shards() ? 0 : command.shards();
  const auto was_refused = !settings.split_refusal().empty();
  const auto is_repeated = split_to == settings.split_to();
  const auto forced = split_to != 0 && (command.force() || (is_repeated && settings.split_forced()));
  if (is_repeated && forced == settings.split_forced() && !was_refused)
    return {};
  settings.set_split_to(split_to);
  settings.set_split_forced(forced);
  settings.clear_split_refusal();
  put_split_settings(editor, settings);
  // A parent cannot give up its split, so it tries again.
  for (const auto& parent : std::vector{editor.map().parents()})
    if (was_refused && parent->keyspace() == settings.name() && !parent->ended() && !parent->prepared())
      put_with_split_step(editor, *parent, editor.version());
  return {};
}

/// Whether the keyspace's nodes stay within their limit while they run both the parents and the children.
bool has_room_for_children(const map_editor& editor, const keyspace_entry& keyspace) {
  const auto& map = editor.map();
  std::map<std::uint32_t, std::size_t> replicas;
  for (const auto& row : keyspace.shards)
    for (const auto& node : row->target())
      if (editor.nodes().contains(node_id{node.id()}))
        replicas[node.id()] += 2;
  for (const auto* list : {&map.rows(), &map.parents()})
    for (const auto& row : *list)
      for (const auto& node : row->target())
        if (const auto count = replicas.find(node.id());
            count != replicas.end() && ++count->second > limits::replicas_of_node_max)
          return false;
  return true;
}

status apply_doubling(map_editor& editor, const shards::Command::Double& command) {
  const auto& map = editor.map();
  const auto* found = keyspace_to_split(map, command.name(), command.created());
  if (found == nullptr || found->settings.shards() != command.shards())
    return {};
  const auto is_ready = [&](const shard_row& row) {
    return is_stable(*row) && row->prepared() && !row->pruning() && !row->lost() && row->upload() == 0 &&
           !is_taking_over(*row, map);
  };
  if (found->settings.split_to() == 0 || !std::ranges::all_of(found->shards, is_ready) ||
      !has_room_for_children(editor, *found))
    return outdated_map();
  auto settings = found->settings;
  settings.set_split_ms(command.now_ms());
  editor.put(settings);
  double_shards(editor, command.name());
  return {};
}

/// Places the children on the members that a parent has after a recovery. It has ordered a plan, so it was not sealed before,
/// and the children cannot have run on other nodes.
void revive_children(map_editor& editor, const shards::Shard& parent) {
  const auto children = remaining_children(editor.map(), parent);
  ENSURE(children.size() == 2, "a parent serves beside a shard that has replaced its child");
  for (const auto& before : children) {
    auto child = child_row(editor, parent, before->shard() % 2);
    for (const auto& holder : before->holders())
      if (!is_holder(child, node_id{holder.id()}))
        *child.add_holders() = holder;
    child.set_votes_from(first_epoch_of_child);
    editor.put(std::move(child));
  }
}

}  // namespace

status execute_split_command(map_editor& editor, const shards::Command& command) {
  // The response of the versions that do not know these commands.
  if (editor.record().level() < shard_split_level)
    return failure{errc::invalid_command, "unknown change of the shard map"};
  if (command.has_split())
    return apply_split_request(editor, command.split());
  if (command.has_doubling())
    return apply_doubling(editor, command.doubling());
  for (const auto group : command.finish().parents())
    if (const auto row = editor.map().find(group_id{group});
        row && is_parent(*row) && editor.map().is_succeeded(*row))
      editor.erase_parent(group_id{group});
  return {};
}

void apply_split_report(map_editor& editor, const shards::Report& report) {
  const auto before = editor.map().find(group_id{report.group()});
  if (before->lost() || before->dropping() || before->ended())
    return;
  const auto answers =
      report.split_step() != 0 && report.split_step() == before->split_step() && !before->prepared();
  const auto prepared = answers && report.split_refusal().empty();
  const auto pruned = report.pruned() && before->pruning();
  if (prepared || pruned) {
    auto row = *before;
    row.set_prepared(row.prepared() || prepared);
    row.set_pruning(row.pruning() && !pruned);
    editor.put(std::move(row));
  }
  if (!answers || prepared)
    return;
  auto settings = editor.map().find(before->keyspace())->settings;
  if (!settings.split_refusal().empty())
    return;
  settings.set_split_refusal(report.split_refusal());
  settings.clear_split_to();
  settings.clear_split_forced();
  put_split_settings(editor, settings);
}

void update_relatives(map_editor& editor, const shards::Shard& row, std::uint32_t sealed_for) {
  if (const auto parent = editor.map().unsealed_parent(row))
    mark_sealed(editor, *parent);
  if (!is_parent(row))
    return;
  if (!row.ended())
    return revive_children(editor, row);
  if (sealed_for == row.first_child())
    return;
  // A drop has ended the parent, so its children never start.
  for (const auto& before : remaining_children(editor.map(), row)) {
    auto child = *before;
    child.set_ended(true);
    editor.put(std::move(child));
  }
}

void double_shards(map_editor& editor, const std::string& name) {
  auto [settings, rows] = *editor.map().find(name);
  // If a lost history has doubled again, it had no more use for these parents.
  for (const auto& row : rows)
    if (const auto parent = editor.map().unsealed_parent(*row))
      mark_sealed(editor, *parent);
  settings.set_split_from(settings.shards());
  settings.set_shards(2 * settings.shards());
  if (settings.split_to() <= settings.shards()) {
    settings.clear_split_to();
    settings.clear_split_forced();
  }
  editor.put_without_rows(settings);
  const auto base = editor.next_groups(settings.shards());
  for (const auto& row : rows) {
    auto parent = *row;
    parent.set_first_child(base + 2 * parent.shard());
    for (const auto half : {0U, 1U})
      editor.put(parent.lost() ? unknown_child_row(editor, parent, half) : child_row(editor, parent, half));
    if (is_placeholder(parent)) {
      // It may stand for a group of a lost history, which must remain able to claim.
      if (parent.parent() != 0)
        editor.disown_group(group_id{parent.group()});
      continue;
    }
    if (!parent.prepared())
      parent.set_split_step(editor.version());
    // No later plan would raise the level of a parent.
    if (parent.lost() && parent.level() < shard_split_level) {
      parent.set_level(shard_split_level);
      parent.set_plan(editor.version());
    }
    editor.put(std::move(parent));
  }
}

shards::Shard child_row(map_editor& editor, const shards::Shard& parent, std::uint32_t half) {
  const auto& settings = editor.map().find(parent.keyspace())->settings;
  ENSURE(half < 2 && settings.shards() == 2 * parent.shards(), "a child is not a shard of its keyspace");
  const std::vector<wire::Member> members(parent.target().begin(), parent.target().end());
  auto row =
      editor.new_row(settings, 2 * parent.shard() + half, members, group_id{parent.first_child() + half});
  row.set_parent(parent.group());
  row.set_original_keyspace(parent.original_keyspace());
  row.set_dropping(settings.dropping());
  row.set_lost(parent.lost());
  if (parent.lost())
    row.clear_stable_members();
  if (members.empty())
    return row;
  row.set_pruning(true);
  row.set_level(parent.level());
  auto& first = *row.mutable_first();
  first.set_number(first_epoch_of_child);
  first.set_start(1);
  first.set_level(parent.level());
  first.set_plan(parent.stable_plan());
  first.set_numbers_from(parent.first().numbers_from());
  first.set_sessions_from(first_session_of(group_id{row.group()}));
  row.set_stable_plan(first.plan());
  row.set_stable_epoch(first.number());
  return row;
}

shards::Shard unknown_child_row(map_editor& editor, shards::Shard parent, std::uint32_t half) {
  parent.set_lost(true);
  parent.clear_target();
  return child_row(editor, parent, half);
}

void mark_sealed(map_editor& editor, shards::Shard parent) {
  parent.set_ended(true);
  // A sealed group cannot finish a plan.
  parent.set_stable_plan(parent.plan());
  editor.put(std::move(parent));
}

void mark_lost(map_editor& editor, shards::Shard row) {
  row.set_lost(true);
  row.clear_prepared();
  row.clear_stable_members();
  editor.put(std::move(row));
}

std::vector<shard_row> remaining_children(const shard_map& map, const shards::Shard& parent) {
  std::vector<shard_row> children;
  const auto& rows = map.find(parent.keyspace())->shards;
  if (rows.size() != std::size_t{2} * parent.shards())
    return children;
  for (const auto half : {0U, 1U})
    if (const auto& row = rows[2 * parent.shard() + half];
        row->parent() == parent.group() && row->group() == parent.first_child() + half)
      children.push_back(row);
  return children;
}

void fence_parent(map_editor& editor, shards::Shard parent) {
  for (const auto& child : remaining_children(editor.map(), parent))
    mark_lost(editor, *child);
  // Without a plan to finish, it remains lost.
  parent.set_stable_plan(parent.plan());
  mark_lost(editor, std::move(parent));
}

shard_row serving_parent(const shards::Shard& row, const shard_map& map) {
  return row.lost() || row.stable_epoch() > first_epoch_of_child ? nullptr : map.unsealed_parent(row);
}

bool is_handover_pending(const shards::Shard& row, const shard_map& map) {
  if (!is_taking_over(row, map))
    return false;
  const auto parent = map.find(group_id{row.parent()});
  return std::ranges::any_of(remaining_children(map, *parent), [&](const shard_row& child) {
    return !child->lost() && (!parent->ended() || child->stable_epoch() <= first_epoch_of_child);
  });
}

}  // namespace quorate
