// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_claims.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/shards/map_identity.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// More batches than a lost history can have had. The plans of this history must be above all of its plans.
constexpr std::uint64_t lost_versions_max = std::uint64_t{1} << 40;

/// The keyspace that a claimed group belongs in.
struct claim_place {
  std::string keyspace;
  std::uint64_t id = 0;
  bool creates = false;  ///< instead of any keyspace that has the name now
};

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
         claim.members_size() <= static_cast<int>(limits::members_max);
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

std::optional<claim_place> place_of_unknown_group(const shard_map& map, const shards::Shard& row) {
  const auto own_id = claimed_identity(map, row);
  auto id = own_id;
  for (std::size_t tried = 0; tried <= limits::keyspaces_max; ++tried, id = hash_bytes(id, "again") | 1) {
    const auto same = std::ranges::find(map.keyspaces(), id,
                                        [](const auto& one) { return identity_of(one.second.settings); });
    if (same == map.keyspaces().end())
      break;
    const auto& [settings, rows] = same->second;
    if (settings.dropping())
      return std::nullopt;
    if (!has_shape_of(settings, row))
      continue;
    if (const auto& slot = *rows[row.shard()];
        slot.lost() && (is_placeholder(slot) || slot.first().plan() < row.first().plan()))
      return claim_place{settings.name(), id};
  }
  const auto* named = map.find(row.keyspace());
  // The lost history has dropped that keyspace, and created this one.
  if (named != nullptr && id == own_id && named->settings.created() < row.first().plan() &&
      std::ranges::all_of(named->shards, &shards::Shard::lost))
    return claim_place{row.keyspace(), id, true};
  if (map.keyspaces().size() >= limits::keyspaces_max)
    return std::nullopt;
  return claim_place{named == nullptr ? row.keyspace() : free_name_like(map, row.keyspace()), id, true};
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

std::optional<claim_place> place_of_claim(const shard_map& map, const wire::Epoch& record,
                                          const shards::Claim& claim) {
  const group_id group{claim.row().group()};
  if (record.level() < shard_claims_level || !is_well_formed(claim) || map.was_removed(group))
    return std::nullopt;
  const auto row = map.find(group);
  if (row && (!row->lost() || row->dropping() || is_placeholder(*row) || !needs_new_plan(*row, claim)))
    return std::nullopt;
  if (claimed_members(claim, nodes_in(record)).empty())
    return std::nullopt;
  if (row)
    return claim_place{row->keyspace(), identity_of(map.find(row->keyspace())->settings)};
  return place_of_unknown_group(map, claim.row());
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

}  // namespace

bool is_new_claim(const shard_map& map, const wire::Epoch& record, const shards::Claim& claim) {
  return place_of_claim(map, record, claim).has_value();
}

void take_claim(map_editor& editor, const shards::Claim& claim) {
  const auto place = place_of_claim(editor.map(), editor.record(), claim);
  if (!place)
    return;
  skip_lost_versions(editor, claim);
  if (place->creates) {
    if (editor.map().find(place->keyspace) != nullptr)
      editor.erase(place->keyspace);
    auto settings = claimed_settings(claim.row());
    settings.set_name(place->keyspace);
    settings.set_id(place->id);
    editor.put_without_data(settings);
  }
  const auto& settings = editor.map().find(place->keyspace)->settings;
  const group_id group{claim.row().group()};
  const auto known = editor.map().find(group);
  auto row = known ? *known : claim.row();
  if (!known) {
    editor.adopt_group(group);
    if (place->keyspace != keyspace_of_machine(row))
      row.set_original_keyspace(std::string{keyspace_of_machine(row)});
    else
      row.clear_original_keyspace();
    row.set_keyspace(place->keyspace);
    row.set_protocol(settings.protocol());
    *row.mutable_options() = settings.options();
    row.set_lost(true);
    row.clear_dropping();
    row.clear_ended();
    row.clear_upload();
    row.clear_holders();
    row.clear_stable_members();
  }
  ENSURE(row.lost() && row.stable_members().empty(), "a claim changes a shard that serves");
  row.set_keyspace_id(place->id);
  row.set_level(std::min(std::max(row.level(), claim.row().level()), editor.record().level()));
  row.set_plan(editor.version());
  row.clear_stable_plan();
  row.set_stable_epoch(claim.epoch());
  row.clear_target();
  for (const auto& member : claimed_members(claim, editor.nodes())) {
    *row.add_target() = member;
    if (!is_holder(row, node_id{member.id()}))
      *row.add_holders() = member;
  }
  editor.put(std::move(row));
}

std::string why_lost(const shards::Shard& row, const cluster_nodes& nodes) {
  const auto recover = "quorate keyspace recover " + row.keyspace();
  if (row.dropping())
    return "it cannot end after a forced recovery or a restore; drop the keyspace with --force, or "
           "force=true over HTTP";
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
