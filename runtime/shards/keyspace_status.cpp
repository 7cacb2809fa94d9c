// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/keyspace_status.hpp"

#include "actors/wording.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Describes one row.
class row_examiner {
public:
  row_examiner(const shards::Shard& row, std::uint32_t replicas, const shard_map& map,
               const cluster_nodes& nodes)
      : row_(row), replicas_(replicas), map_(map), nodes_(nodes) {}

  [[nodiscard]] shard_placement status() const {
    shard_placement out;
    out.shard = row_.shard();
    out.group = group_id{row_.group()};
    out.target = targets([](node_id) { return true; });
    out.members = targets([&](node_id id) { return is_member(id); });
    std::vector<std::string> silent;
    for (const auto& holder : row_.holders()) {
      const node_id id{holder.id()};
      if (is_member(id) && !is_target(row_, id))
        out.members.push_back(holder.name());
      if (is_member(id) && is_silent(id))
        silent.push_back(holder.name());
    }
    out.available = 2 * silent.size() < out.members.size();
    out.why = obstacle();
    out.stable = out.why.empty();
    if (!out.available && !row_.lost())
      out.why = "no majority of its members is reachable; waiting for " + listed(silent);
    if (row_.upload() != 0) {
      out.available = false;
      out.why.insert(0, "being restored: ");
    }
    return out;
  }

private:
  [[nodiscard]] bool is_member(node_id id) const {
    return std::ranges::find(row_.stable_members(), id.value) != row_.stable_members().end();
  }
  [[nodiscard]] bool is_silent(node_id id) const { return !nodes_.contains(id) || map_.is_unheard(id); }
  [[nodiscard]] bool is_leaving(node_id id) const {
    const auto node = nodes_.find(id);
    return node == nodes_.end() || map_.is_draining(id) ||
           (!node->second->zone().empty() && !node->second->holds_shards());
  }

  template <class Predicate>
  [[nodiscard]] std::vector<std::string> targets(Predicate matches) const {
    std::vector<std::string> names;
    for (const auto& node : row_.target())
      if (matches(node_id{node.id()}))
        names.push_back(node.name());
    return names;
  }

  /// Empty if the shard is stable.
  [[nodiscard]] std::string obstacle() const {
    if (row_.lost())
      return "it has no replicas after a forced recovery or a restore; restore the keyspace from a backup, "
             "or drop it with force=true";
    if (row_.dropping())
      return row_.ended() ? "it has ended, and waits for the other shards to end" : "it is ending";
    if (!is_stable(row_))
      return move_obstacle();
    if (const auto leaving = targets([&](node_id id) { return is_leaving(id); }); !leaving.empty())
      return "waiting for a node that can take over from " + listed(leaving);
    const auto have = static_cast<std::uint32_t>(row_.target_size());
    if (have == replicas_)
      return {};
    return "it has " + std::to_string(have) + " of " + std::to_string(replicas_) + " replicas; waiting for " +
           (have < replicas_ ? "a node that can take one" : "a plan");
  }

  [[nodiscard]] std::string move_obstacle() const {
    if (const auto names = targets([&](node_id id) { return !is_member(id) && is_silent(id); });
        !names.empty())
      return "waiting for " + listed(names) + " to become reachable";
    if (const auto names = targets([&](node_id id) { return !is_member(id) && map_.is_full(id); });
        !names.empty())
      return "waiting for disk space on " + listed(names);
    if (const auto names = targets([&](node_id id) { return !is_member(id); }); !names.empty())
      return "copying to " + listed(names);
    return "beginning a new epoch";
  }

  const shards::Shard& row_;
  std::uint32_t replicas_;
  const shard_map& map_;
  const cluster_nodes& nodes_;
};

}  // namespace

keyspace_status status_of(const keyspace_entry& keyspace, const shard_map& map, const wire::Epoch& record) {
  const auto& settings = keyspace.settings;
  keyspace_status out;
  out.name = settings.name();
  out.machine = settings.machine();
  out.protocol = settings.protocol();
  out.replicas = settings.replicas();
  out.dropping = settings.dropping();
  const auto nodes = nodes_in(record);
  for (const auto& row : keyspace.shards)
    out.shards.push_back(row_examiner{*row, settings.replicas(), map, nodes}.status());
  out.stable = std::ranges::all_of(out.shards, &shard_placement::stable);
  return out;
}

}  // namespace quorate
