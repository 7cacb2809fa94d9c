// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/keyspace_routes.hpp"

#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate {

const parent_route* keyspace_routes::find_parent(group_id group) const {
  const auto found =
      std::ranges::find_if(parents, [&](const parent_route& p) { return p.route.group == group; });
  return found == parents.end() ? nullptr : &*found;
}

const parent_route* keyspace_routes::find_parent(std::uint32_t shard, std::uint32_t count) const {
  const auto found = std::ranges::find_if(
      parents, [&](const parent_route& p) { return p.shard == shard && p.shards == count; });
  return found == parents.end() ? nullptr : &*found;
}

shard_route route_of(const shards::Shard& row) {
  shard_route route{group_id{row.group()}, row.version()};
  // A shard that is being restored would acknowledge writes that too few nodes have.
  if (row.upload() != 0)
    return route;
  // The holders of a lost row may have an outdated group.
  if (row.lost())
    return route;
  const auto add = [&](std::uint32_t id) {
    if (is_holder(row, node_id{id}) && std::ranges::find(route.nodes, node_id{id}) == route.nodes.end())
      route.nodes.emplace_back(id);
  };
  // These only come first. The map may have missed a later epoch, whose members are among the holders below.
  std::vector<std::uint32_t> members{row.stable_members().begin(), row.stable_members().end()};
  if (members.empty())
    for (const auto& m : row.first().members())
      members.push_back(m.id());
  for (const auto& m : row.target())
    if (std::ranges::find(members, m.id()) != members.end())
      add(m.id());
  std::ranges::for_each(members, add);
  route.members = static_cast<std::uint32_t>(route.nodes.size());
  for (const auto& m : row.target())
    add(m.id());
  for (const auto& m : row.holders())
    add(m.id());
  return route;
}

keyspace_routes routes_of(const shard_map& map, const keyspace_entry& keyspace) {
  const auto& settings = keyspace.settings;
  keyspace_routes routes{settings.name(), settings.machine(), map.history(), map.version(),
                         settings.dropping()};
  routes.split_from = settings.split_from();
  routes.id = identity_of(settings);
  routes.shards.reserve(keyspace.shards.size());
  for (const auto& row : keyspace.shards)
    routes.shards.push_back(route_of(*row));
  for (const auto& parent : map.parents()) {
    if (parent->keyspace() != routes.name || !descends_from(routes.shards.size(), parent->shards()))
      continue;
    // A restore may have replaced a child, whose keys the parent must then no longer serve.
    const auto serves = [&](std::uint32_t group) {
      const auto child = map.find(group_id{group});
      return child && map.unsealed_parent(*child) == parent;
    };
    routes.parents.push_back({route_of(*parent), parent->shard(), parent->shards(),
                              !serves(parent->first_child()) || !serves(parent->first_child() + 1)});
  }
  return routes;
}

}  // namespace quorate
