// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/drain_cancellation.hpp"

#include <algorithm>

namespace quorate {

failure removal_cancelled(const std::string& node) {
  return {errc::precondition_failed,
          "the removal of " + node + " was cancelled, and it stays in the cluster"};
}

status cancel_drains(map_editor& editor, const shards::Command::Undrain& command) {
  // The response of the versions that do not know this command.
  if (editor.record().level() < drain_cancellation_level)
    return failure{errc::invalid_command, "unknown change of the shard map"};
  for (const auto id : command.nodes()) {
    if (!editor.nodes().contains(node_id{id}))
      return failure{errc::epoch_changed, "node #" + std::to_string(id) + " has left the cluster"};
    if (!editor.map().is_draining(node_id{id}))
      continue;
    auto& draining = *editor.edit_head().mutable_draining();
    draining.erase(std::ranges::find(draining, id, &shards::Head::Draining::node));
  }
  return {};
}

status check_drain_stands(const shard_map& map, std::string_view change, const wire::Epoch& before,
                          const wire::Epoch& after) {
  wire::Change parsed;
  if (before.level() < drain_cancellation_level ||
      !parsed.ParseFromArray(change.data(), static_cast<int>(change.size())) || !parsed.drained())
    return {};
  const auto staying = nodes_in(after);
  for (const auto& [id, node] : nodes_in(before))
    if (!staying.contains(id) && !map.is_draining(id))
      return removal_cancelled(node->name());
  return {};
}

}  // namespace quorate
