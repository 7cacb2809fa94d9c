// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_commands.hpp"

#include "actors/bytes.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/shards/drain_cancellation.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/map_editor.hpp"
#include "runtime/shards/map_restore.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_health.hpp"

#include <algorithm>
#include <iterator>
#include <span>

namespace quorate {

namespace {

std::span<const std::uint32_t> span_of(const google::protobuf::RepeatedField<std::uint32_t>& ids) {
  return {ids.data(), static_cast<std::size_t>(ids.size())};
}

/// Whether no node of the keyspace is the target of more than limits::replicas_of_node_max rows.
bool fits_on_nodes(const keyspace_entry& keyspace, const shard_map& map) {
  std::map<std::uint32_t, std::size_t> replicas;
  for (const auto& row : map.rows())
    for (const auto& node : row->target())
      ++replicas[node.id()];
  for (const auto& row : keyspace.shards)
    for (const auto& node : row->target())
      if (replicas[node.id()] > limits::replicas_of_node_max)
        return false;
  return true;
}

status create_keyspace(map_editor& editor, const shards::Command::Create& command) {
  auto settings = command.keyspace();
  if (auto wrong = check_keyspace(settings))
    return wrong;
  if (command.once() && editor.map().was_used(settings.name()))
    return {};
  if (editor.map().find(settings.name()) != nullptr ||
      editor.map().keyspaces().size() >= limits::keyspaces_max)
    return outdated_map();
  if (static_cast<std::uint32_t>(command.targets_size()) != settings.shards())
    return failure{errc::invalid_command, "a new keyspace needs a list of nodes for each shard"};
  settings.clear_split_from();
  settings = editor.new_keyspace(std::move(settings));
  editor.put(settings);
  std::uint32_t shard = 0;
  for (const auto& target : command.targets()) {
    const auto members = editor.resolve(span_of(target.ids()));
    if (const auto* wrong = std::get_if<failure>(&members))
      return *wrong;
    editor.put(editor.new_row(settings, shard++, std::get<0>(members)));
  }
  return fits_on_nodes(*editor.map().find(settings.name()), editor.map()) ? status{} : outdated_map();
}

/// Gives each shard a new plan with the keyspace's protocol, options and features.
void replan_keyspace(map_editor& editor, const std::string& name) {
  const auto [settings, rows] = *editor.map().find(name);
  for (const auto& before : rows) {
    auto row = *before;
    row.set_protocol(settings.protocol());
    *row.mutable_options() = settings.options();
    row.set_plan(editor.version());
    editor.put(std::move(row));
  }
}

/// Counts the nodes that hold shards and are neither draining nor in `leaving`.
std::uint32_t staying_holders(const map_editor& editor, std::span<const std::uint32_t> leaving = {}) {
  return static_cast<std::uint32_t>(std::ranges::count_if(editor.nodes(), [&](const auto& node) {
    return node.second->holds_shards() && !editor.map().is_draining(node.first) &&
           std::ranges::count(leaving, node.first.value) == 0;
  }));
}

status change_keyspace(map_editor& editor, const shards::Keyspace& wanted) {
  const auto* found = editor.map().find(wanted.name());
  if (found == nullptr || found->settings.created() != wanted.created() || found->settings.dropping())
    return outdated_map();
  auto settings = found->settings;
  const auto is_same = [](const wire::Option& a, const wire::Option& b) {
    return a.name() == b.name() && a.value() == b.value();
  };
  const auto same_protocol = settings.protocol() == wanted.protocol() &&
                             std::ranges::equal(settings.options(), wanted.options(), is_same);
  const auto auto_shards = wanted.auto_shards() && editor.record().level() >= shard_split_level;
  if (same_protocol && settings.replicas() == wanted.replicas() && settings.auto_shards() == auto_shards)
    return {};
  // A drain that was ordered just before needs the nodes that stay to suffice.
  if (wanted.replicas() > std::max(settings.replicas(), staying_holders(editor)))
    return outdated_map();
  settings.set_replicas(wanted.replicas());
  settings.set_auto_shards(auto_shards);
  settings.set_protocol(wanted.protocol());
  *settings.mutable_options() = wanted.options();
  if (auto wrong = check_keyspace(settings))
    return wrong;
  editor.put(settings);
  if (!same_protocol)
    replan_keyspace(editor, settings.name());
  // With fewer replicas, a restored shard may be complete.
  for (const auto& row : std::vector{editor.map().find(settings.name())->shards})
    if (row->upload() != 0)
      editor.put(*row);
  return {};
}

/// The shards and the parents of a keyspace.
std::vector<shard_row> groups_of_keyspace(const shard_map& map, const std::string& name) {
  auto rows = map.find(name)->shards;
  std::ranges::copy_if(map.parents(), std::back_inserter(rows),
                       [&](const shard_row& parent) { return parent->keyspace() == name; });
  return rows;
}

void drop_keyspace(map_editor& editor, const shards::Command::Drop& command) {
  const auto* found = editor.map().find(command.name());
  if (found == nullptr || found->settings.created() != command.created())
    return;
  if (command.force())
    return editor.erase(command.name());
  if (found->settings.dropping())
    return;
  auto settings = found->settings;
  settings.set_dropping(true);
  editor.put(settings);
  for (const auto& before : groups_of_keyspace(editor.map(), command.name())) {
    auto row = *before;
    row.set_dropping(true);
    editor.put(std::move(row));
  }
}

status move_shard(map_editor& editor, const shards::Command::Move& move) {
  const auto before = editor.map().find(group_id{move.group()});
  if (!before || before->lost() || before->dropping() || move.level() < before->level() ||
      move.level() > editor.record().level() || is_parent(*before) || is_taking_over(*before, editor.map()))
    return outdated_map();
  const auto resolved = editor.resolve(span_of(move.target()), *before);
  if (const auto* wrong = std::get_if<failure>(&resolved))
    return *wrong;
  const auto& target = std::get<0>(resolved);
  const auto same_level = move.level() == before->level();
  if (same_level && std::ranges::equal(target, before->target(), {}, &wire::Member::id, &wire::Member::id))
    return {};
  auto row = *before;
  // A new order only tells routers where to send writes, and needs no epoch.
  if (!same_level ||
      !std::ranges::is_permutation(target, before->target(), {}, &wire::Member::id, &wire::Member::id))
    row.set_plan(editor.version());
  row.set_level(move.level());
  row.clear_target();
  for (const auto& node : target) {
    *row.add_target() = node;
    if (!is_holder(row, node_id{node.id()}))
      *row.add_holders() = node;
  }
  editor.put(std::move(row));
  return {};
}

status apply_plan(map_editor& editor, const shards::Command::Plan& plan) {
  const auto& head = editor.map().head();
  if (plan.expect() < head.placed())
    return outdated_map();
  const auto& health = plan.health();
  if (!std::ranges::is_sorted(health.unheard()) || !std::ranges::is_sorted(health.full()))
    return failure{errc::invalid_command, "the node IDs of a health report must ascend"};
  for (const auto& move : plan.moves())
    if (auto wrong = move_shard(editor, move))
      return wrong;
  for (const auto& features : plan.features()) {
    const auto* found = editor.map().find(features.keyspace());
    if (found == nullptr || found->settings.dropping())
      return outdated_map();
    auto settings = found->settings;
    *settings.mutable_features() = features.entries();
    editor.put(settings);
    replan_keyspace(editor, settings.name());
  }
  if (head.surveying() || !std::ranges::equal(health.unheard(), head.health().unheard()) ||
      !std::ranges::equal(health.full(), head.health().full())) {
    *editor.edit_head().mutable_health() = health;
    editor.edit_head().set_surveying(false);
  }
  return {};
}

void finish_reported_plan(map_editor& editor, shards::Shard row, std::uint64_t epoch) {
  row.set_stable_plan(row.plan());
  row.set_stable_epoch(epoch);
  *row.mutable_holders() = row.target();
  row.clear_stable_members();
  for (const auto& node : row.target())
    row.add_stable_members(node.id());
  if (row.lost())
    row.set_votes_from(epoch);
  row.set_lost(false);
  editor.put(row);
  update_relatives(editor, row, row.first_child());
}

void apply_report(map_editor& editor, const shards::Report& report) {
  if (report.has_claim())
    return take_claim(editor, report.claim());
  const group_id group{report.group()};
  const auto before = editor.map().find(group);
  if (!before || (before->lost() && before->target().empty()))
    return;
  // An earlier plan's epoch may already be sealed by the current plan, whose nodes must stay holders.
  if (report.plan() == before->plan() && !is_stable(*before)) {
    auto row = *before;
    // Earlier releases store both changes in one write, and the state hash covers each write.
    row.set_ended(row.ended() || (report.ended() && row.dropping() && !is_parent(row)));
    finish_reported_plan(editor, std::move(row), report.epoch());
  }
  apply_split_report(editor, report);
  if (!report.ended() || before->ended())
    return;
  auto row = *editor.map().find(group);
  // Any other seal needs a claim, which names the members.
  const auto sealed = is_parent(row) && !row.lost() && report.first_child() == row.first_child();
  if (!sealed && !row.dropping())
    return;
  if (!row.ended()) {
    row.set_ended(true);
    editor.put(row);
    update_relatives(editor, row, report.first_child());
  }
  if (row.dropping() &&
      std::ranges::all_of(groups_of_keyspace(editor.map(), row.keyspace()), &shards::Shard::ended))
    editor.erase(row.keyspace());
}

/// Whether the nodes that stay after this drain are enough for every keyspace's replicas.
bool leaves_enough_nodes(map_editor& editor, const shards::Command::Drain& command) {
  const auto staying =
      staying_holders(editor, {command.nodes().data(), static_cast<std::size_t>(command.nodes_size())});
  return std::ranges::all_of(editor.map().keyspaces(), [&](const auto& keyspace) {
    return keyspace.second.settings.replicas() <= staying;
  });
}

status drain_nodes(map_editor& editor, const shards::Command::Drain& command) {
  const auto& map = editor.map();
  for (const auto id : command.nodes()) {
    const node_id node{id};
    if (!editor.nodes().contains(node) || (command.force() ? map.is_abandoned(node) : map.is_draining(node)))
      continue;
    // Two drains may each be possible, but not both.
    if (!command.force() && command.expect() < map.head().placed())
      return outdated_map();
    // A keyspace may have been given more replicas since the drain was judged.
    if (!command.force() && command.expect() < map.version() && !leaves_enough_nodes(editor, command))
      return outdated_map();
    auto& draining = *editor.edit_head().mutable_draining();
    const auto known = std::ranges::find(draining, id, &shards::Head::Draining::node);
    auto& entry = known != draining.end() ? *known : *draining.Add();
    entry.set_node(id);
    entry.set_forced(command.force());
  }
  return {};
}

status dispatch_map_command(map_editor& editor, const shards::Command& command) {
  switch (command.what_case()) {
  case shards::Command::kCreate:
    return create_keyspace(editor, command.create());
  case shards::Command::kChange:
    return change_keyspace(editor, command.change().keyspace());
  case shards::Command::kDrop:
    drop_keyspace(editor, command.drop());
    return {};
  case shards::Command::kPlan:
    return apply_plan(editor, command.plan());
  case shards::Command::kUndrain:
    return cancel_drains(editor, command.undrain());
  case shards::Command::kDrain:
    return drain_nodes(editor, command.drain());
  case shards::Command::kRestore:
    return restore_shard(editor, command.restore());
  case shards::Command::kSplit:
  case shards::Command::kDoubling:
  case shards::Command::kFinish:
    return execute_split_command(editor, command);
  case shards::Command::kReports:
    editor.keep_plans_valid();
    for (const auto& report : command.reports().list())
      apply_report(editor, report);
    return {};
  case shards::Command::kSurvey:
    editor.keep_plans_valid();
    if (!editor.map().head().surveying())
      editor.edit_head().set_surveying(true);
    return {};
  default:
    return failure{errc::invalid_command, "unknown change of the shard map"};
  }
}

}  // namespace

status check_keyspace(const shards::Keyspace& keyspace) {
  const auto wrong = [](std::string why) { return failure{errc::invalid_command, std::move(why)}; };
  if (!is_access_name(keyspace.name()))
    return wrong(quoted(keyspace.name()) +
                 " is not a valid keyspace name: use 1 to 32 characters from a-z, 0-9, - and _");
  if (keyspace.shards() == 0 || keyspace.shards() > limits::shards_max)
    return wrong("shards must be from 1 to " + std::to_string(limits::shards_max) + ", not " +
                 std::to_string(keyspace.shards()));
  if (keyspace.replicas() == 0 || keyspace.replicas() > limits::members_max)
    return wrong("replicas must be from 1 to " + std::to_string(limits::members_max) + ", not " +
                 std::to_string(keyspace.replicas()));
  if (keyspace.machine().empty() || keyspace.protocol().empty())
    return wrong("a keyspace needs a machine and a protocol");
  return {};
}

map_result execute_map_command(const shard_map& map, std::string_view command, const wire::Epoch& record,
                               log_index index, store_batch& writes) {
  shards::Command parsed;
  if (!parsed.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return {errc::invalid_command, "this change of the shard map cannot be read"};
  map_editor editor{map, record, version_at(map, index)};
  if (auto wrong = dispatch_map_command(editor, parsed))
    return {wrong->code, std::move(wrong->message)};
  map_result result{errc::ok, {}, std::move(editor).finish(writes)};
  put_little(result.body, result.map ? result.map->version() : map.version());
  return result;
}

status check_holders_stay(const shard_map& map, const wire::Epoch& before, const wire::Epoch& after) {
  if (map.keyspaces().empty())
    return {};
  const auto staying = nodes_in(after);
  const auto has_seat = [](const wire::Epoch& record, std::uint32_t id) {
    return std::ranges::find(record.members(), id, &wire::Member::id) != record.members().end();
  };
  const auto seats_standby = std::ranges::any_of(before.observers(), [&](const wire::Observer& one) {
    return one.purpose() == wire::Observer::STANDBY && has_seat(after, one.node().id());
  });
  for (const auto& [id, node] : nodes_in(before)) {
    const auto held = staying.contains(id) || map.is_abandoned(id) ? 0 : map.held_by(id).size();
    if (held == 0)
      continue;
    const auto& name = node->name();
    const auto successor =
        std::ranges::find_if(staying, [&](const auto& one) { return one.second->name() == name; });
    const auto replaced = successor != staying.end();
    // The node that coordinates the replacement of a member has already checked that the old disk is silent.
    if (replaced && has_seat(before, id.value) && has_seat(after, successor->first.value))
      continue;
    if ((replaced || seats_standby) && map.is_unheard(id))
      continue;
    auto why = name + " holds " + std::to_string(held) + (held == 1 ? " shard replica" : " shard replicas");
    if (replaced)
      return failure{errc::name_in_use,
                     why.append(" and still responds: stop it before another disk takes its name")};
    return failure{errc::bad_members, why.append(": remove it with DELETE /cluster/nodes/")
                                          .append(name)
                                          .append(", which first moves them")};
  }
  return {};
}

shared_map forget_departed_nodes(const shard_map& map, const wire::Epoch& record, log_index index,
                                 store_batch& writes) {
  if (map.head().draining().empty())
    return nullptr;
  map_editor editor{map, record, version_at(map, index)};
  google::protobuf::RepeatedPtrField<shards::Head::Draining> present;
  for (const auto& one : map.head().draining())
    if (editor.nodes().contains(node_id{one.node()}))
      *present.Add() = one;
  if (present.size() != map.head().draining_size())
    *editor.edit_head().mutable_draining() = std::move(present);
  return std::move(editor).finish(writes);
}

void lose_all_shards(const shard_map& map, const wire::Epoch& record, store_batch& writes) {
  if (map.version() == 0)
    return;
  map_editor editor{map, record, map.version()};
  for (const auto* list : {&map.rows(), &map.parents()})
    for (const auto& before : *list) {
      auto row = *before;
      row.clear_upload();
      row.clear_target();
      row.clear_holders();
      mark_lost(editor, std::move(row));
    }
  editor.edit_head().clear_draining();
  editor.edit_head().clear_health();
  static_cast<void>(std::move(editor).finish(writes));
}

}  // namespace quorate
