// SPDX-License-Identifier: BSD-3-Clause
// Follows parents to their children, and holds the check "split".
#include "actors/memory/memory_store.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/shard_division.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/checks/shard_checks.hpp"

#include <array>

namespace quorate::testing {

namespace {

std::array<group_id, 2> children_of_row(const shards::Shard& parent) {
  return {group_id{parent.first_child()}, group_id{parent.first_child() + 1}};
}

std::map<std::string, std::string> rows_under_prefix(const store_view& state, std::string_view prefix) {
  std::map<std::string, std::string> rows;
  state.scan(prefix, store_keys::end_of(prefix), [&](std::string_view key, std::string_view value) {
    rows.emplace(key, value);
    return true;
  });
  return rows;
}

}  // namespace

void shard_checks::follow_splits(const shard_map& before) {
  const auto count = [&](const std::string& event, bool happens) {
    if (happens)
      ++around_.rare["split: " + event];
  };
  for (const auto& [name, keyspace] : map_->keyspaces()) {
    const auto* earlier = before.find(name);
    if (earlier == nullptr)
      continue;
    const auto& was = earlier->settings;
    const auto& is = keyspace.settings;
    const auto given_up = was.split_to() != 0 && is.split_to() == 0 && is.shards() == was.shards();
    count("it is requested", was.split_to() == 0 && is.split_to() != 0);
    count("a keyspace doubles", is.shards() > was.shards());
    count("it is cancelled", given_up && is.split_refusal().empty());
    count("it is refused", given_up && !is.split_refusal().empty());
    count("a keyspace is dropped meanwhile",
          is.dropping() && !was.dropping() && before.is_splitting(*earlier));
  }
  const auto now = around_.events.now();
  for (auto& [group, one] : shards_) {
    const auto row = map_->find(group);
    if (!row)
      continue;
    for (const auto& member : row->first().members())
      if (!is_holder(*row, node_id{member.id()}))
        one.left.emplace(member.id());
    count("a shard is prepared", row->prepared() && !one.row->prepared());
    count("a child is pruned", !row->pruning() && one.row->pruning());
    count("a child doubles beside its parent",
          is_parent(*row) && !is_parent(*one.row) && map_->find(group_id{row->parent()}));
    if (row->ended() && is_parent(*row) && !one.placement->record().ended())
      fail("split",
           "the map calls g" + std::to_string(group.value) + " sealed, and no replica has executed that");
    const auto* keyspace = map_->find(row->keyspace());
    if ((keyspace == nullptr || keyspace->settings.dropping()) && !one.dropping_since)
      one.dropping_since = now;
    if (one.sealed && !one.succeeded && map_->is_succeeded(*row)) {
      one.succeeded = now;
      count("a parent is succeeded", true);
    }
  }
}

void shard_checks::follow_seal(shard& parent, const store_view& state) {
  const auto& split = parent.placement->record().split();
  if (split.first_child() == 0 || parent.sealed)
    return;
  parent.sealed = true;
  ++around_.rare["split: a parent is sealed"];
  const auto label = "g" + std::to_string(parent.row->group());
  if (split.first_child() != parent.row->first_child())
    return fail("split", label + " is sealed for other children than the map has given it");
  for (const auto group : children_of_row(*parent.row)) {
    const auto row = map_->find(group);
    if (!row)
      continue;
    const auto made = state_of_child(parent.work->make_machine(), state, *row);
    if (const auto* failed = std::get_if<failure>(&made))
      return fail("split", label + " is sealed, and cannot be cloned: " + failed->message);
    const auto& child = std::get<child_state>(made);
    memory_store written;
    wire::Epoch first;
    if (written.write(child.changes, child.next) ||
        !first.ParseFromString(written.get(store_keys::epoch).value_or("")) ||
        first.number() != first_epoch_of_child || first.start() != child.next.value || first.ended())
      return fail("split", "a child of " + label + " begins with the record " + first.ShortDebugString());
    add_shard(row, first, &parent);
  }
}

void shard_checks::cloned(node_id node, group_id child, const store_view& parent, const store_view& state) {
  const auto label = "the clone g" + std::to_string(child.value) + " on " + quorate::text(node);
  for (const auto prefix : {store_keys::session, store_keys::outcome})
    if (!rows_under_prefix(state, prefix).empty())
      fail("split", label + " has its parent's sessions");
  for (const auto prefix : {store_keys::idempotent, store_keys::idempotent_order})
    if (rows_under_prefix(state, prefix) != rows_under_prefix(parent, prefix))
      fail("split", label + " lacks its parent's idempotency keys");
}

void shard_checks::check_parent_may_go(node_id node, const shard& parent) {
  // It had moved away before the split.
  if (!is_holder(*parent.row, node))
    return;
  for (const auto group : children_of_row(*parent.row))
    if (const auto child = shards_.find(group); child != shards_.end() && !child->second.dropping_since &&
                                                child->second.row->stable_epoch() <= first_epoch_of_child)
      fail("split", quorate::text(node) + " erases g" + std::to_string(parent.row->group()) +
                        " before its child g" + std::to_string(group.value) + " is stable");
}

const shard_checks::shard*
shard_checks::missing_descendant(node_id node, const shard& parent,
                                 const std::function<bool(group_id)>& has_state) const {
  for (const auto group : children_of_row(*parent.row)) {
    const auto found = shards_.find(group);
    if (found == shards_.end() || found->second.left.contains(node) || has_state(group))
      continue;
    const auto& child = found->second;
    const auto* missing = child.sealed ? missing_descendant(node, child, has_state) : &child;
    if (missing != nullptr && !missing->dropping_since)
      return missing;
  }
  return nullptr;
}

void shard_checks::check_copy_stays(node_id node, group_id group,
                                    const std::function<bool(group_id)>& has_state) {
  const auto parent = shards_.find(group);
  if (parent == shards_.end() || !parent->second.sealed || !is_holder(*parent->second.row, node))
    return;
  if (const auto* missing = missing_descendant(node, parent->second, has_state))
    fail("split", quorate::text(node) + " erases g" + std::to_string(group.value) + ", and has no copy of g" +
                      std::to_string(missing->row->group()));
}

bool shard_checks::repeats_hint(group_id from, const box& message) const {
  const auto found = splits_ ? shards_.find(from) : shards_.end();
  if (found == shards_.end() || found->second.parent == nullptr)
    return false;
  const auto* figures = message.get<replica_stats>();
  const auto* began = message.get<epoch_began>();
  const auto* record = began != nullptr     ? &began->record
                       : figures != nullptr ? figures->epoch.get()
                                            : nullptr;
  return record != nullptr && record->number() == first_epoch_of_child &&
         record->start() == found->second.row->first().start();
}

group_id shard_checks::heir_of(group_id group, std::string_view key) const {
  for (auto one = shards_.find(group); one != shards_.end() && one->second.sealed;
       one = shards_.find(group)) {
    const auto& row = *one->second.row;
    group = children_of_row(row).at(shard_of(key, 2 * row.shards()) % 2);
  }
  return group;
}

void shard_checks::followed(group_id group, const feed_row& row) {
  tell(group, &check::followed, row);
  if (const auto found = shards_.find(group); splits_ && found != shards_.end())
    found->second.followed.push_back(row);
}

}  // namespace quorate::testing
