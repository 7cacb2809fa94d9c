// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shard_replay_trial.hpp"

#include "actors/machine_extensions.hpp"
#include "runtime/node/group.hpp"

namespace quorate {

namespace {

/// Destroys the roles as soon as they have recovered.
class discarding_runner final : public role_runner {
public:
  void run(std::unique_ptr<any_role> /*role*/, const role_identity& /*identity*/) override {}
  void adopt(const role_identity& /*identity*/) override {}
  void retire(group_id /*group*/, epoch_id /*below*/) override {}
  void restart() override {}
};

void replay_shard_on(store& scratch, const shard_row& row, const node_setup& node) {
  const auto& first = row->first();
  group_setup setup{group_id{row->group()}, epoch_id{first.number()}, members_of(first), options_of(first)};
  setup.level = first.level();
  setup.shard = group_setup::shard_parts{row, epoch_id{0}, &scratch};
  discarding_runner runner;
  node_identity unused;
  group{node, std::move(setup), runner}.start(unused);
}

}  // namespace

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
      node.with_scratch_state(group_id{row->group()},
                              [&](store& scratch) { replay_shard_on(scratch, row, node); });
  }
}

}  // namespace quorate
