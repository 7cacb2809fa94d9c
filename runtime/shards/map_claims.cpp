// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_claims.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/map_split_claims.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// More batches than a lost history can have had. The plans of this history must be above all of its plans.
constexpr std::uint64_t lost_versions_max = std::uint64_t{1} << 40;

/// More steps than a claim needs to double a keyspace from 1 shard to the limit, and to place its group.
constexpr unsigned claim_steps_max = 32;

shards::Keyspace claimed_settings(const shards::Shard& row) {
  shards::Keyspace settings;
  settings.set_name(row.keyspace());
  settings.set_shards(row.shards());
  settings.set_split_from(row.split_from());
  settings.set_replicas(static_cast<std::uint32_t>(row.target_size()));
  settings.set_machine(row.machine());
  settings.set_protocol(row.protocol());
  *settings.mutable_options() = row.options();
  settings.set_created(row.first().plan());
  // A target lists the keyspace's features behind the protocol.
  for (int i = 1; !row.target().empty() && i < row.target(0).protocols_size(); ++i)
    settings.add_features(row.target(0).protocols(i));
  return settings;
}

bool is_well_formed(const shards::Claim& claim) {
  const auto& row = claim.row();
  return row.group() != 0 && row.group() != UINT32_MAX && row.shard() < row.shards() &&
         !is_placeholder(row) && !check_keyspace(claimed_settings(row)) && !claim.members().empty() &&
         claim.members_size() <= static_cast<int>(limits::members_max) && has_valid_relatives(claim);
}

bool has_shape_of(const shards::Keyspace& settings, const shards::Shard& row) {
  return settings.shards() == row.shards() && settings.machine() == row.machine();
}

std::uint64_t claimed_identity(const shard_map& map, const shards::Shard& row) {
  if (row.keyspace_id() != 0)
    return row.keyspace_id();
  if (row.first().start() == 0)
    return implied_identity(row.keyspace(), row.first().plan());
  // A shard that was restored below level 6 does not show when its keyspace was created.
  const auto* named = map.find(row.keyspace());
  return named != nullptr && named->settings.id() == 0 && has_shape_of(named->settings, row)
             ? identity_of(named->settings)
             : implied_identity(row.keyspace(), 0);
}

std::string free_name_like(const shard_map& map, const std::string& name) {
  constexpr std::size_t stem_max = 19;  // leaves room for "-recovered-64"
  const auto base = name.substr(0, stem_max) + "-recovered";
  auto candidate = base;
  for (unsigned number = 2; map.find(candidate) != nullptr; ++number)
    candidate = base + "-" + std::to_string(number);
  return candidate;
}

/// Whether the row's plan could stall, given what the claim shows.
bool needs_new_plan(const shards::Shard& row, const shards::Claim& claim) {
  if (row.target().empty() || claim.plan() > row.plan())
    return true;
  return claim.epoch() > row.stable_epoch() && claim.plan() != row.plan() &&
         !std::ranges::is_permutation(row.target(), claim.members(), {}, &wire::Member::id);
}

claim_step step_for_unknown_group(const shard_map& map, const shards::Claim& claim) {
  const auto& row = claim.row();
  const auto own_id = claimed_identity(map, row);
  auto id = own_id;
  for (std::size_t tried = 0; tried <= limits::keyspaces_max; ++tried, id = hash_bytes(id, "again") | 1) {
    const auto same = std::ranges::find(map.keyspaces(), id,
                                        [](const auto& one) { return identity_of(one.second.settings); });
    if (same == map.keyspaces().end())
      break;
    if (same->second.settings.dropping())
      return {};
    if (auto step = step_into_keyspace(map, same->second, claim))
      return std::move(*step);
  }
  const auto* named = map.find(row.keyspace());
  // The lost history has dropped that keyspace, and created this one.
  if (named != nullptr && id == own_id && named->settings.created() < row.first().plan() &&
      std::ranges::all_of(named->shards, &shards::Shard::lost))
    return {claim_step::action::plan, row.keyspace(), id, true};
  if (map.keyspaces().size() >= limits::keyspaces_max)
    return {};
  return {claim_step::action::plan, named == nullptr ? row.keyspace() : free_name_like(map, row.keyspace()),
          id, true};
}

/// The members of the claimed epoch, without any whose ID this history has given to another disk.
std::vector<wire::Member> claimed_members(const shards::Claim& claim, const cluster_nodes& nodes) {
  std::vector<wire::Member> members;
  for (const auto id : std::set(claim.members().begin(), claim.members().end())) {
    const auto holder = std::ranges::find(claim.row().holders(), id, &wire::Member::id);
    const auto node = nodes.find(node_id{id});
    const auto* present = node != nodes.end() ? node->second : nullptr;
    const auto* known = holder != claim.row().holders().end() ? &*holder : present;
    if (known == nullptr || (present != nullptr && present->disk() != known->disk()))
      continue;
    auto& member = members.emplace_back();
    member.set_id(id);
    member.set_name(known->name());
    member.set_disk(known->disk());
  }
  return members;
}

claim_step step_for_group(const shard_map& map, const shards::Claim& claim) {
  const auto row = map.find(group_id{claim.row().group()});
  if (!row)
    return step_for_unknown_group(map, claim);
  if (row->dropping())
    return {};
  claim_step plan{claim_step::action::plan, row->keyspace(),
                  identity_of(map.find(row->keyspace())->settings)};
  // Only the placeholder of a child can have the ID of a real group.
  if (is_placeholder(*row)) {
    const auto is_same = row->parent() != 0 && row->parent() == claim.row().parent() &&
                         row->shard() == claim.row().shard() && row->shards() == claim.row().shards();
    return is_same ? plan : claim_step{};
  }
  if (auto step = step_for_known_group(map, *row, claim))
    return std::move(*step);
  return needs_new_plan(*row, claim) ? plan : claim_step{};
}

claim_step next_claim_step(const shard_map& map, const wire::Epoch& record, const shards::Claim& claim) {
  if (record.level() < shard_claims_level || !is_well_formed(claim) ||
      map.was_removed(group_id{claim.row().group()}))
    return {};
  auto step = step_for_group(map, claim);
  // A group 0 from before the upgrade cannot hold a split, so such claims wait for the level to be raised again.
  const auto needs_split = shows_split(claim) || step.what != claim_step::action::plan;
  if (step.what == claim_step::action::wait || (needs_split && record.level() < shard_split_level) ||
      claimed_members(claim, nodes_in(record)).empty())
    return {};
  return step;
}

void skip_lost_versions(map_editor& editor, const shards::Claim& claim) {
  const auto history = editor.map().history();
  const auto seen = std::max(claim.plan(), claim.row().version());
  if (editor.map().head().offset_history() == history && seen < editor.version())
    return;
  // The history's own part keeps two recoveries from one backup from using the same numbers.
  editor.skip_versions(seen - std::min(seen, editor.version()) + lost_versions_max +
                       hash_bytes(history, "versions") % lost_versions_max);
  editor.edit_head().set_offset_history(history);
}

void plan_claimed_group(map_editor& editor, const shards::Claim& claim, const claim_step& step) {
  if (step.creates) {
    if (editor.map().find(step.keyspace) != nullptr)
      editor.erase(step.keyspace);
    auto settings = claimed_settings(claim.row());
    settings.set_name(step.keyspace);
    settings.set_id(step.id);
    editor.put_without_data(settings);
  }
  const auto& settings = editor.map().find(step.keyspace)->settings;
  const group_id group{claim.row().group()};
  const auto before = editor.map().find(group);
  const auto known = before && !is_placeholder(*before);
  auto row = known ? *before : claim.row();
  if (!known) {
    editor.adopt_group(group);
    if (step.keyspace != keyspace_of_machine(row))
      row.set_original_keyspace(std::string{keyspace_of_machine(row)});
    else
      row.clear_original_keyspace();
    row.set_keyspace(step.keyspace);
    row.set_lost(true);
    row.clear_dropping();
    row.clear_ended();
    row.clear_upload();
    row.clear_holders();
    row.clear_stable_members();
  }
  ENSURE(row.lost() && row.stable_members().empty(), "a claim changes a shard that serves");
  row.set_keyspace_id(step.id);
  row.set_level(std::min(std::max(row.level(), claim.row().level()), editor.record().level()));
  row.set_protocol(settings.protocol());
  *row.mutable_options() = settings.options();
  // A new step keeps the seals of the lost history from being ordered.
  row.set_split_step(settings.split_to() != 0 || (known && is_parent(row)) ? editor.version() : 0);
  row.clear_prepared();
  row.set_plan(editor.version());
  row.clear_stable_plan();
  row.set_stable_epoch(claim.epoch());
  row.clear_target();
  for (const auto& member : claimed_members(claim, editor.nodes())) {
    *row.add_target() = member;
    if (!is_holder(row, node_id{member.id()}))
      *row.add_holders() = member;
  }
  if (known)
    editor.put(std::move(row));
  else
    put_claimed_row(editor, std::move(row), claim);
}

void take_claim_step(map_editor& editor, const shards::Claim& claim, const claim_step& step) {
  const group_id group{claim.row().group()};
  switch (step.what) {
  case claim_step::action::plan:
    return plan_claimed_group(editor, claim, step);
  case claim_step::action::lose:
    return mark_lost(editor, *editor.map().find(group));
  case claim_step::action::double_keyspace:
    return double_shards(editor, step.keyspace);
  case claim_step::action::link:
    return link_children(editor, *editor.map().find(step.parent), step.first_child);
  case claim_step::action::seal:
    return take_seal(editor, claim, claimed_members(claim, editor.nodes()));
  case claim_step::action::set_aside:
    editor.adopt_group(group);
    return editor.mark_replaced(group);
  case claim_step::action::wait:
    break;
  }
}

}  // namespace

bool is_new_claim(const shard_map& map, const wire::Epoch& record, const shards::Claim& claim) {
  return next_claim_step(map, record, claim).what != claim_step::action::wait;
}

void take_claim(map_editor& editor, const shards::Claim& claim) {
  for (unsigned taken = 0; taken < claim_steps_max; ++taken) {
    const auto step = next_claim_step(editor.map(), editor.record(), claim);
    if (step.what == claim_step::action::wait)
      return;
    if (taken == 0)
      skip_lost_versions(editor, claim);
    take_claim_step(editor, claim, step);
  }
}

std::string why_lost(const shards::Shard& row, const cluster_nodes& nodes) {
  const auto recover = "quorate keyspace recover " + row.keyspace();
  if (row.dropping())
    return "it cannot end after a forced recovery or a restore; drop the keyspace with --force, or "
           "force=true over HTTP";
  if (row.target().empty() && row.parent() != 0)
    return "no replica of its own is known after a forced recovery or a restore; start its nodes on their "
           "old data directories with --join, or restore a backup from after the split; otherwise run " +
           recover + ", which also looks for a replica of the shard that it was split from";
  if (row.target().empty())
    return "no replica is known after a forced recovery or a restore; start its nodes on their old data "
           "directories with --join (from feature level 6), restore the keyspace from a backup or repeat an "
           "interrupted restore, or run " +
           recover + " --empty";
  std::vector<std::string> absent;
  for (const auto& member : row.target())
    if (!nodes.contains(node_id{member.id()}))
      absent.push_back(member.name());
  const auto lead =
      std::string{"it returns after a forced recovery or a restore once a majority of its replicas runs; "};
  return absent.empty()
             ? lead + "if they cannot, run " + recover
             : lead + "start " + listed(absent) +
                   " on the old data directories with --join, or if these are lost, run " + recover;
}

}  // namespace quorate
