// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_editor.hpp"

#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_keys.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// The original history counts its groups from 1. Each later one starts at a random ID that leaves this many
/// free below and above it, because the groups that the lost history created are unknown.
constexpr std::uint32_t group_margin = 1U << 28;

std::uint32_t first_group_of(std::uint64_t history) {
  constexpr std::uint32_t starts = UINT32_MAX - 2 * group_margin;
  return history == 0 ? 1 : group_margin + static_cast<std::uint32_t>(hash_bytes(history, "groups") % starts);
}

/// A member lists its features behind its protocols, and a list that is not empty must have the epoch's
/// protocol.
void advertise_features(google::protobuf::RepeatedPtrField<wire::Member>& members,
                        const shards::Keyspace& keyspace) {
  for (auto& member : members) {
    member.clear_protocols();
    if (keyspace.features().empty())
      continue;
    member.add_protocols(keyspace.protocol());
    member.mutable_protocols()->MergeFrom(keyspace.features());
  }
}

}  // namespace

std::variant<std::vector<wire::Member>, failure> map_editor::resolve(std::span<const std::uint32_t> ids,
                                                                     const shards::Shard& row) const {
  if (ids.empty() || ids.size() > limits::members_max ||
      std::set(ids.begin(), ids.end()).size() != ids.size())
    return failure{errc::invalid_command,
                   "a shard needs 1 to " + std::to_string(limits::members_max) + " different nodes"};
  std::vector<wire::Member> members;
  for (const auto id : ids) {
    if (const auto holder = std::ranges::find(row.holders(), id, &wire::Member::id);
        holder != row.holders().end()) {
      members.push_back(*holder);
      continue;
    }
    const auto node = nodes_.find(node_id{id});
    if (node == nodes_.end() || map_.is_draining(node->first))
      return failure{errc::epoch_changed,
                     "node #" + std::to_string(id) + " has left the cluster or is leaving"};
    auto& member = members.emplace_back();
    member.set_id(id);
    member.set_name(node->second->name());
    member.set_disk(node->second->disk());
  }
  return members;
}

std::uint32_t map_editor::next_groups(std::uint32_t count) {
  auto& head = edit_head();
  const auto continues = !head.groups().empty() && head.history() == map_.history();
  auto group = continues ? head.groups().rbegin()->to() : first_group_of(map_.history());
  const auto is_given = [&](const shards::Head::Groups& range) {
    return range.from() < group + count && group < range.to();
  };
  while (std::ranges::any_of(head.groups(), is_given))
    ++group;
  if (!continues || group != head.groups().rbegin()->to())
    head.add_groups()->set_from(group);
  head.mutable_groups()->rbegin()->set_to(group + count);
  head.set_history(map_.history());
  return group;
}

shards::Shard map_editor::new_row(const shards::Keyspace& keyspace, std::uint32_t shard,
                                  std::span<const wire::Member> members, group_id group) {
  shards::Shard row;
  row.set_keyspace(keyspace.name());
  row.set_shard(shard);
  row.set_shards(keyspace.shards());
  row.set_split_from(keyspace.split_from());
  row.set_machine(keyspace.machine());
  row.set_split_step(keyspace.split_to() != 0 ? version_ : 0);
  row.set_group(group != group_id{} ? group.value : next_groups(1));
  row.set_plan(version_);
  row.set_stable_plan(version_);
  row.set_protocol(keyspace.protocol());
  *row.mutable_options() = keyspace.options();
  row.set_level(record_.level());
  for (const auto& member : members) {
    *row.add_target() = member;
    row.add_stable_members(member.id());
  }
  *row.mutable_holders() = row.target();

  auto& first = *row.mutable_first();
  *first.mutable_members() = row.target();
  std::sort(first.mutable_members()->begin(), first.mutable_members()->end(),
            [](const wire::Member& a, const wire::Member& b) { return a.id() < b.id(); });
  advertise_features(*first.mutable_members(), keyspace);
  first.set_protocol(row.protocol());
  *first.mutable_options() = row.options();
  first.set_next_node(record_.next_node());
  first.set_level(row.level());
  first.set_lag_max(record_.lag_max());
  first.set_plan(version_);
  if (record_.level() >= keyspace_identity_level) {
    row.set_keyspace_id(identity_of(keyspace));
    first.set_numbers_from(keyspace.numbers_from());
  }
  return row;
}

shards::Keyspace map_editor::new_keyspace(shards::Keyspace settings) const {
  settings.set_dropping(false);
  settings.set_created(version_);
  settings.clear_split_to();
  settings.clear_split_forced();
  settings.clear_split_refusal();
  settings.clear_split_ms();
  if (record_.level() < shard_split_level)
    settings.clear_auto_shards();
  if (record_.level() < keyspace_identity_level)
    return settings;
  // Disk IDs are random, so no other cluster computes the same number.
  auto id = hash_bytes(version_ ^ hash_bytes(map_.history(), "keyspace"), settings.name());
  for (const auto& member : record_.members())
    id = hash_bytes(id ^ member.disk(), member.name());
  settings.set_id(id | 1);
  // A lost history may have used any name.
  if (!map_.was_used(settings.name()) && map_.history() == 0)
    settings.clear_numbers_from();
  else if (settings.numbers_from() == 0)
    settings.set_numbers_from(record_.numbers_from());
  return settings;
}

void map_editor::put_without_data(const shards::Keyspace& settings) {
  put(settings);
  for (std::uint32_t shard = 0; shard < settings.shards(); ++shard) {
    auto row = new_row(settings, shard, {});
    row.set_lost(true);
    put(std::move(row));
  }
}

void map_editor::adopt_group(group_id group) {
  auto& ranges = *edit_head().mutable_groups();
  // The last range must remain the one that this history continues.
  for (int i = 0; i < ranges.size(); ++i) {
    auto& range = ranges[i];
    if (range.from() <= group.value && group.value < range.to())
      return;
    if (i + 1 < ranges.size() && range.to() == group.value)
      return range.set_to(group.value + 1);
  }
  auto& added = *ranges.Add();
  added.set_from(group.value);
  added.set_to(group.value + 1);
  std::rotate(ranges.pointer_begin(), ranges.pointer_end() - 1, ranges.pointer_end());
}

void map_editor::disown_group(group_id group) {
  edit_past().replaced.erase(group);
  writes_.erase(map_keys::of(map_keys::replaced, group));
  google::protobuf::RepeatedPtrField<shards::Head::Groups> kept;
  const auto keep = [&](std::uint32_t from, std::uint32_t to) {
    if (from >= to)
      return;
    auto& range = *kept.Add();
    range.set_from(from);
    range.set_to(to);
  };
  for (const auto& range : map_.head().groups()) {
    keep(range.from(), std::min(range.to(), group.value));
    keep(std::max(range.from(), group.value + 1), range.to());
  }
  // The last range says where this history continues, even if it is empty.
  if (const auto& ranges = map_.head().groups();
      !ranges.empty() && (kept.empty() || kept.rbegin()->to() != ranges.rbegin()->to())) {
    auto& last = *kept.Add();
    last.set_from(ranges.rbegin()->to());
    last.set_to(last.from());
  }
  *edit_head().mutable_groups() = std::move(kept);
}

void map_editor::skip_versions(std::uint64_t count) {
  version_ += count;
  edit_head().set_version_offset(map_.head().version_offset() + count);
}

shard_map::past& map_editor::edit_past() {
  if (!own_past_)
    map_.past_ = own_past_ = std::make_shared<shard_map::past>(*map_.past_);
  return *own_past_;
}

shards::Head& map_editor::edit_head() {
  head_changed_ = true;
  return map_.head_;
}

void map_editor::put(const shards::Keyspace& settings) {
  writes_.put(map_keys::of(map_keys::keyspace, settings.name()), settings.SerializeAsString());
  if (!map_.was_used(settings.name())) {
    edit_past().names.insert(settings.name());
    writes_.put(map_keys::of(map_keys::name, settings.name()), {});
  }
  auto& entry = map_.keyspaces_[settings.name()];
  entry.settings = settings;
  entry.shards.resize(settings.shards());
}

void map_editor::put_without_rows(const shards::Keyspace& settings) {
  erase_shards(settings.name());
  put(settings);
}

void map_editor::put(shards::Shard row) {
  auto& keyspace = map_.keyspaces_.at(row.keyspace());
  row.set_version(version_);
  row.set_split_forced(row.split_step() != 0 && (is_parent(row) || keyspace.settings.split_forced()));
  if (is_stable(row) && static_cast<std::uint32_t>(row.target_size()) >= keyspace.settings.replicas())
    row.clear_upload();
  advertise_features(*row.mutable_target(), keyspace.settings);
  for (auto& holder : *row.mutable_holders())
    holder.clear_protocols();
  const auto stored = std::make_shared<const shards::Shard>(std::move(row));
  if (!is_parent(*stored)) {
    auto& slot = keyspace.shards.at(stored->shard());
    if (slot && slot->group() != stored->group()) {
      mark_replaced(group_id{slot->group()});
      writes_.erase(map_keys::of(map_keys::row, group_id{slot->group()}));
      std::erase(map_.rows_, slot);
    }
    slot = stored;
  }
  auto& list = is_parent(*stored) ? map_.parents_ : map_.rows_;
  const auto place = std::ranges::lower_bound(list, stored->group(), {}, &shards::Shard::group);
  if (place != list.end() && (*place)->group() == stored->group())
    *place = stored;
  else
    list.insert(place, stored);
  writes_.put(map_keys::of(map_keys::row, group_id{stored->group()}), stored->SerializeAsString());
}

void map_editor::mark_replaced(group_id group) {
  edit_past().replaced.insert(group);
  writes_.put(map_keys::of(map_keys::replaced, group), {});
}

void map_editor::erase_parent(group_id group) {
  writes_.erase(map_keys::of(map_keys::row, group));
  std::erase_if(map_.parents_, [&](const shard_row& row) { return row->group() == group.value; });
}

void map_editor::erase_shards(const std::string& keyspace) {
  // By shard number, as in earlier releases: the state hash depends on the order.
  for (const auto& row : std::exchange(map_.keyspaces_.at(keyspace).shards, {}))
    writes_.erase(map_keys::of(map_keys::row, group_id{row->group()}));
  std::erase_if(map_.rows_, [&](const shard_row& row) { return row->keyspace() == keyspace; });
}

void map_editor::erase(const std::string& keyspace) {
  erase_shards(keyspace);
  for (const auto& parent : std::vector{map_.parents_})
    if (parent->keyspace() == keyspace)
      erase_parent(group_id{parent->group()});
  writes_.erase(map_keys::of(map_keys::keyspace, keyspace));
  map_.keyspaces_.erase(map_.keyspaces_.find(keyspace));
  // Members update it only while there are keyspaces.
  if (map_.keyspaces_.empty())
    map_.head_.clear_health();
}

shared_map map_editor::finish(store_batch& writes) && {
  if (writes_.empty() && !head_changed_)
    return nullptr;
  map_.head_.set_version(version_);
  if (invalidates_plans_)
    map_.head_.set_placed(version_);
  writes_.put(std::string{map_keys::head}, map_.head_.SerializeAsString());
  for (const auto& op : writes_.ops())
    if (op.what == store_batch::op::kind::put)
      writes.put(op.key, op.value);
    else
      writes.erase(op.key);
  return std::make_shared<const shard_map>(std::move(map_));
}

}  // namespace quorate
