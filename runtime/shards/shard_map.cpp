// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_map.hpp"

#include "runtime/shards/map_keys.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool parse_map_row(google::protobuf::MessageLite& into, std::string_view bytes) {
  return into.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

bool lists_node(const google::protobuf::RepeatedPtrField<wire::Member>& nodes, node_id node) {
  return std::ranges::any_of(nodes, [&](const wire::Member& one) { return one.id() == node.value; });
}

}  // namespace

std::variant<shard_map, failure> shard_map::load(const store_view& view) {
  shard_map map;
  past earlier;
  // Rows come after their keyspaces, because their keys are greater.
  const auto read = [&](std::string_view key, std::string_view value) {
    if (key == map_keys::head)
      return parse_map_row(map.head_, value);
    if (key.starts_with(map_keys::keyspace)) {
      auto& entry = map.keyspaces_[std::string{key.substr(map_keys::keyspace.size())}];
      if (!parse_map_row(entry.settings, value) || entry.settings.shards() > limits::shards_max)
        return false;
      entry.shards.resize(entry.settings.shards());
    } else if (key.starts_with(map_keys::name)) {
      earlier.names.emplace(key.substr(map_keys::name.size()));
    } else if (key.starts_with(map_keys::replaced)) {
      earlier.replaced.emplace(byte_reader{key.substr(map_keys::replaced.size())}.big<std::uint32_t>());
    } else if (key.starts_with(map_keys::row)) {
      auto row = std::make_shared<shards::Shard>();
      const auto entry =
          parse_map_row(*row, value) ? map.keyspaces_.find(row->keyspace()) : map.keyspaces_.end();
      if (entry == map.keyspaces_.end() || row->shard() >= entry->second.shards.size())
        return false;
      if (is_parent(*row))
        map.parents_.push_back(row);
      else
        entry->second.shards[row->shard()] = row;
    }
    return true;
  };
  auto intact = true;
  view.scan(map_keys::all, map_keys::end, [&](std::string_view key, std::string_view value) {
    intact = read(key, value);
    return intact;
  });
  for (const auto& [name, entry] : map.keyspaces_)
    intact = intact && std::ranges::none_of(entry.shards, [](const shard_row& row) { return !row; });
  wire::Epoch record;
  if (!intact || !record.ParseFromString(view.get(map_keys::epoch).value_or("")))
    return failure{errc::corrupt, "the shard map in the store cannot be read"};
  // Each forced recovery adds a random amount to it.
  map.history_ = record.sessions_from();
  map.past_ = std::make_shared<const past>(std::move(earlier));
  map.index_rows();
  return map;
}

std::optional<std::uint64_t> shard_map::version_in(const store_view& view) {
  shards::Head head;
  return head.ParseFromString(view.get(map_keys::head).value_or("")) ? std::optional{head.version()}
                                                                     : std::nullopt;
}

shard_map shard_map::of(std::uint64_t version, std::vector<keyspace_entry> keyspaces, std::uint64_t history,
                        std::vector<shard_row> parents) {
  shard_map map;
  map.head_.set_version(version);
  map.history_ = history;
  map.parents_ = std::move(parents);
  std::ranges::sort(map.parents_, {}, &shards::Shard::group);
  for (auto& entry : keyspaces) {
    auto name = entry.settings.name();
    map.keyspaces_.insert_or_assign(std::move(name), std::move(entry));
  }
  map.index_rows();
  return map;
}

void shard_map::index_rows() {
  for (const auto& [name, entry] : keyspaces_)
    rows_.insert(rows_.end(), entry.shards.begin(), entry.shards.end());
  std::ranges::sort(rows_, {}, &shards::Shard::group);
}

const keyspace_entry* shard_map::find(std::string_view keyspace) const {
  const auto found = keyspaces_.find(keyspace);
  return found == keyspaces_.end() ? nullptr : &found->second;
}

shard_row shard_map::find(group_id group) const {
  for (const auto* list : {&rows_, &parents_})
    if (const auto found = std::ranges::lower_bound(*list, group.value, {}, &shards::Shard::group);
        found != list->end() && (*found)->group() == group.value)
      return *found;
  return nullptr;
}

shard_row shard_map::unsealed_parent(const shards::Shard& child) const {
  const auto parent = child.parent() != 0 ? find(group_id{child.parent()}) : nullptr;
  // After a recovery, claims may have put the two groups into different keyspaces.
  const auto names_child = parent && is_parent(*parent) && parent->keyspace() == child.keyspace();
  return names_child && !parent->ended() ? parent : nullptr;
}

bool shard_map::is_succeeded(const shards::Shard& parent) const {
  const auto needs_parent = [&](std::uint32_t group) {
    const auto child = find(group_id{group});
    return child && (child->lost() || child->stable_epoch() <= first_epoch_of_child);
  };
  return parent.ended() && !needs_parent(parent.first_child()) && !needs_parent(parent.first_child() + 1);
}

bool shard_map::is_splitting(const keyspace_entry& keyspace) const {
  return keyspace.settings.split_to() != 0 || std::ranges::any_of(parents_, [&](const shard_row& parent) {
           return parent->keyspace() == keyspace.settings.name() && !is_succeeded(*parent);
         });
}

bool shard_map::was_removed(group_id group) const {
  const auto given = std::ranges::any_of(head_.groups(), [&](const shards::Head::Groups& range) {
    return range.from() <= group.value && group.value < range.to();
  });
  return given && !find(group);
}

bool shard_map::was_replaced(group_id group) const {
  return past_->replaced.contains(group);
}

bool shard_map::is_draining(node_id node) const {
  return std::ranges::any_of(head_.draining(), [&](const auto& one) { return one.node() == node.value; });
}

bool shard_map::is_abandoned(node_id node) const {
  return std::ranges::any_of(head_.draining(),
                             [&](const auto& one) { return one.node() == node.value && one.forced(); });
}

bool shard_map::is_unheard(node_id node) const {
  return std::ranges::binary_search(head_.health().unheard(), node.value);
}

bool shard_map::is_full(node_id node) const {
  return std::ranges::binary_search(head_.health().full(), node.value);
}

std::vector<shard_row> shard_map::held_by(node_id node) const {
  std::vector<shard_row> held;
  for (const auto* list : {&rows_, &parents_}) {
    const auto sorted = std::ssize(held);
    for (const auto& row : *list)
      if (is_holder(*row, node))
        held.push_back(row);
    std::ranges::inplace_merge(held, held.begin() + sorted, {}, &shards::Shard::group);
  }
  return held;
}

bool is_holder(const shards::Shard& row, node_id node) {
  return lists_node(row.holders(), node);
}

bool is_target(const shards::Shard& row, node_id node) {
  return lists_node(row.target(), node);
}

bool is_in_record(const wire::Epoch& record, node_id node) {
  return lists_node(record.members(), node) ||
         std::ranges::any_of(record.observers(),
                             [&](const wire::Observer& one) { return one.node().id() == node.value; });
}

cluster_nodes nodes_in(const wire::Epoch& record) {
  cluster_nodes nodes;
  for (const auto& one : record.members())
    nodes.emplace(node_id{one.id()}, &one);
  for (const auto& one : record.observers())
    nodes.emplace(node_id{one.node().id()}, &one.node());
  return nodes;
}

}  // namespace quorate
