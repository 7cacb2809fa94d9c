// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shard_replay_trial.hpp"

#include "actors/machine_extensions.hpp"
#include "runtime/node/group_replay.hpp"

namespace quorate {

void try_shard_replays(const node_setup& node) {
  if (!node.with_scratch_state)
    return;
  const auto loaded = shard_map::load(*node.state);
  const auto* map = std::get_if<shard_map>(&loaded);
  if (map == nullptr)
    return;
  for (const auto& row : map->held_by(node.self)) {
    const auto machine = node.shards.machines.find(row->machine());
    if (machine != node.shards.machines.end() && !machine_extensions::of(*machine->second()).is_built_in())
      node.with_scratch_state(group_id{row->group()}, [&](store& scratch) {
        replay_group(node, shard_group_setup({row, {}, &scratch}));
      });
  }
}

}  // namespace quorate
