// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_split_claims.hpp"

#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

using claim_action = claim_step::action;

std::uint32_t first_of_siblings(const shards::Shard& child) {
  return child.group() - child.shard() % 2;
}

bool is_unknown_group(const shard_map& map, std::uint32_t group) {
  return !map.find(group_id{group}) && !map.was_removed(group_id{group});
}

/// The two shards that have the keys of `row`. \pre the keyspace has twice the row's number of shards
std::array<shard_row, 2> halves_of(const keyspace_entry& keyspace, const shards::Shard& row) {
  const auto even = std::size_t{2} * row.shard();
  return {keyspace.shards.at(even), keyspace.shards.at(even + 1)};
}

/// Whether the claimed group may take over keys from `slot`.
bool yields_to_claim(const shard_map& map, const shards::Shard& slot, const shards::Shard& claimed) {
  const auto precedes = [&](const shards::Shard& row) {
    // Of two groups for the same half of a parent, only one can have been cloned, and only that one claims.
    const auto is_rival = row.parent() != 0 && row.parent() == claimed.parent();
    return is_rival || row.group() == claimed.parent() || row.first().plan() < claimed.first().plan();
  };
  if (!slot.lost())
    return false;
  if (!is_placeholder(slot))
    return precedes(slot);
  const auto parent = map.find(group_id{slot.parent()});
  return !parent || precedes(*parent);
}

/// A parent is never moved, so the shards that serve must have finished their plans.
std::optional<claim_step> doubling_if_settled(const keyspace_entry& keyspace) {
  const auto is_settled = [](const shard_row& row) {
    return row->lost() || (is_stable(*row) && row->upload() == 0 && row->level() >= shard_split_level);
  };
  if (!std::ranges::all_of(keyspace.shards, is_settled))
    return std::nullopt;
  return claim_step{claim_action::double_keyspace, keyspace.settings.name()};
}

claim_step linking_step(const shards::Shard& parent, std::uint32_t first_child) {
  return {.what = claim_action::link, .parent = group_id{parent.group()}, .first_child = first_child};
}

bool child_lacks_plan(const shard_row& child) {
  return child->lost() && child->target().empty();
}

/// Whether the claim or a running child shows that the unknown group is sealed.
bool is_shown_sealed(const std::array<shard_row, 2>& halves, const shards::Claim& claim) {
  return claim.first_child() != 0 || std::ranges::any_of(halves, [&](const shard_row& half) {
           return half->parent() == claim.row().group() && !half->lost();
         });
}

/// An unsealed group would serve both halves. A sealed one only has to be of use to one of them.
bool fits_as_parent(const shard_map& map, const keyspace_entry& keyspace, const shards::Claim& claim) {
  const auto halves = halves_of(keyspace, claim.row());
  const auto open = std::ranges::count_if(halves, [&](const shard_row& half) {
    return half->parent() == claim.row().group() ||
           (is_placeholder(*half) && yields_to_claim(map, *half, claim.row()));
  });
  return open >= (is_shown_sealed(halves, claim) ? 1 : 2);
}

/// Removes the unsealed parent of `slot` unless it is `keep`. Its replicas can claim it again: it may turn out to be sealed,
/// and otherwise its data belongs in another keyspace.
void displace_parent_of(map_editor& editor, const shards::Shard& slot, std::uint32_t keep) {
  if (const auto parent = editor.map().unsealed_parent(slot); parent && parent->group() != keep) {
    fence_parent(editor, *parent);
    editor.erase_parent(group_id{parent->group()});
    editor.disown_group(group_id{parent->group()});
  }
}

}  // namespace

bool shows_split(const shards::Claim& claim) {
  return claim.first_child() != 0 || is_parent(claim.row()) || claim.row().parent() != 0;
}

bool has_valid_relatives(const shards::Claim& claim) {
  const auto& row = claim.row();
  const auto is_pair = [](std::uint32_t first, std::uint32_t other) {
    return first != 0 && first < UINT32_MAX - 1 && other != first && other != first + 1;
  };
  const auto are_children = [&](std::uint32_t first) {
    return first == 0 || (is_pair(first, row.group()) && row.shards() <= limits::shards_max / 2);
  };
  return are_children(claim.first_child()) && are_children(row.first_child()) &&
         (row.parent() == 0 || (row.shards() % 2 == 0 && is_pair(first_of_siblings(row), row.parent())));
}

std::optional<claim_step> step_for_known_group(const shard_map& map, const shards::Shard& row,
                                               const shards::Claim& claim) {
  const auto sealed = claim.first_child() != 0;
  if (row.shards() != claim.row().shards())
    return claim_step{};
  // A replica with a row of the lost history can order the seal until the shard has executed a later step.
  if (!row.lost())
    return claim_step{sealed && !row.ended() && claim.first_child() != row.first_child()
                          ? claim_action::lose
                          : claim_action::wait};
  // The children in a lost row are this history's own guess.
  const auto named = sealed || claim.row().lost() ? claim.first_child() : claim.row().first_child();
  const auto& keyspace = *map.find(row.keyspace());
  if (!is_parent(row)) {
    const auto doubling = named != 0 ? doubling_if_settled(keyspace) : std::nullopt;
    return sealed ? doubling.value_or(claim_step{}) : doubling;
  }
  const auto children = remaining_children(map, row);
  if (sealed) {
    if (named != row.first_child())
      return linking_step(row, named);
    const auto is_news =
        !row.ended() || row.target().empty() || std::ranges::any_of(children, child_lacks_plan);
    return claim_step{is_news ? claim_action::seal : claim_action::wait};
  }
  if (row.ended() || children.size() < 2)
    return claim_step{};
  if (named != 0 && is_unknown_group(map, named) && is_unknown_group(map, named + 1) &&
      std::ranges::all_of(children, [](const shard_row& child) { return is_placeholder(*child); }))
    return linking_step(row, named);
  return std::nullopt;
}

std::optional<claim_step> step_into_keyspace(const shard_map& map, const keyspace_entry& keyspace,
                                             const shards::Claim& claim) {
  const auto& row = claim.row();
  const auto& settings = keyspace.settings;
  const auto count = settings.shards();
  if (settings.machine() != row.machine())
    return std::nullopt;
  if (const auto parent = map.find(group_id{row.parent()});
      parent && parent->keyspace() == settings.name() && parent->first_child() != first_of_siblings(row)) {
    // Either the parent's own claim follows, or this group has never had any state.
    if (!parent->lost() || 2 * parent->shards() != row.shards() || parent->shard() != row.shard() / 2)
      return claim_step{};
    if (is_parent(*parent) && !parent->ended())
      return linking_step(*parent, first_of_siblings(row));
  }
  const claim_step plan{claim_action::plan, settings.name(), identity_of(settings)};
  if (count == row.shards())
    return yields_to_claim(map, *keyspace.shards[row.shard()], row) ? std::optional{plan} : std::nullopt;
  if (row.split_from() != 0 && descends_from(row.shards(), count)) {
    if (!yields_to_claim(map, *keyspace.shards[ancestor_shard(row.shard(), row.shards(), count)], row))
      return std::nullopt;
    return doubling_if_settled(keyspace).value_or(claim_step{});
  }
  if (settings.split_from() == 0 || !descends_from(count, row.shards()))
    return std::nullopt;
  if (count == 2 * row.shards())
    return fits_as_parent(map, keyspace, claim) ? std::optional{plan} : std::nullopt;
  // The second doubling has waited for all children of the first. A replica that shows no seal has missed it.
  return claim_step{claim_action::set_aside};
}

void put_claimed_row(map_editor& editor, shards::Shard row, const shards::Claim& claim) {
  const auto& keyspace = *editor.map().find(row.keyspace());
  row.clear_first_child();
  if (keyspace.settings.shards() == row.shards()) {
    const auto slot = keyspace.shards[row.shard()];
    displace_parent_of(editor, *slot, slot->group() == row.group() ? row.parent() : 0);
    return editor.put(std::move(row));
  }
  const auto halves = halves_of(keyspace, row);
  auto first_child = claim.first_child();
  for (const auto& half : halves) {
    displace_parent_of(editor, *half, 0);
    if (first_child == 0 && half->parent() == row.group())
      first_child = first_of_siblings(*half);
  }
  row.set_ended(is_shown_sealed(halves, claim));
  row.set_split_step(editor.version());
  row.set_level(std::max(row.level(), shard_split_level));
  link_children(editor, std::move(row), first_child);
}

void link_children(map_editor& editor, shards::Shard parent, std::uint32_t first_child) {
  const auto has_new_ids = first_child == 0;
  parent.set_first_child(has_new_ids ? editor.next_groups(2) : first_child);
  const auto& keyspace = *editor.map().find(parent.keyspace());
  if (keyspace.settings.shards() != 2 * parent.shards())
    return mark_sealed(editor, std::move(parent));
  const auto halves = halves_of(keyspace, parent);
  auto complete = true;
  for (const auto half : {0U, 1U}) {
    const auto& slot = *halves.at(half);
    const group_id child{parent.first_child() + half};
    const auto is_own = slot.parent() == parent.group();
    if (slot.group() == child.value && (is_own || !is_placeholder(slot))) {
      complete = complete && is_own;
    } else if ((is_own || is_placeholder(slot)) &&
               (has_new_ids || slot.group() == child.value || is_unknown_group(editor.map(), child.value))) {
      displace_parent_of(editor, slot, parent.group());
      editor.adopt_group(child);
      editor.put(unknown_child_row(editor, parent, half));
      if (slot.group() != child.value && slot.parent() != 0 && is_placeholder(slot))
        editor.disown_group(group_id{slot.group()});
    } else {
      complete = false;
    }
  }
  // Another group has some of its keys, so it must not serve.
  if (!complete || parent.ended())
    return mark_sealed(editor, std::move(parent));
  editor.put(std::move(parent));
}

void take_seal(map_editor& editor, const shards::Claim& claim, std::span<const wire::Member> members) {
  auto parent = *editor.map().find(group_id{claim.row().group()});
  parent.set_plan(claim.plan());
  parent.set_stable_plan(claim.plan());
  parent.set_stable_epoch(claim.epoch());
  parent.mutable_target()->Assign(members.begin(), members.end());
  for (const auto& member : members)
    if (!is_holder(parent, node_id{member.id()}))
      *parent.add_holders() = member;
  for (const auto& child : remaining_children(editor.map(), parent))
    if (child_lacks_plan(child))
      editor.put(child_row(editor, parent, child->shard() % 2));
  mark_sealed(editor, std::move(parent));
}

}  // namespace quorate
