// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/group_replay.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/role_host.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

/// Takes the roles of a group after they have recovered, and starts none of them.
class idle_runner final : public role_runner {
public:
  void run(std::unique_ptr<any_role> role, const role_identity& who) override {
    if (auto* host = dynamic_cast<role_host<replica>*>(role.get())) {
      auto& stopped = host->role();
      if (backlog != nullptr)
        static_cast<void>(stopped.execute_backlog(*backlog->view(who.at)));
      figures.next = stopped.stands_at().value;
      figures.epoch = std::make_shared<const wire::Epoch>(stopped.newest());
      figures.quarantine = stopped.quarantine();
    }
  }
  void adopt(const role_identity&) override {}
  void retire(group_id, epoch_id) override {}
  void restart() override {}

  const journal* backlog = nullptr;
  replica_stats figures;
};

/// A child's row only predicts its first record. The real one comes from the parent's seal, and is part of the state.
shard_row with_stored_first_epoch(const shard_row& row, const store_view* state) {
  if (row->parent() == 0 || row->upload() != 0 || state == nullptr)
    return row;
  const auto stored = state->get(store_keys::first_epoch);
  if (!stored)
    return row;
  auto corrected = std::make_shared<shards::Shard>(*row);
  if (!corrected->mutable_first()->ParseFromString(*stored))
    fatal_storage_error("the first epoch record of group " + std::to_string(row->group()) +
                        " cannot be read");
  return corrected;
}

}  // namespace

group_setup shard_group_setup(group_setup::shard_parts shard) {
  shard.row = with_stored_first_epoch(shard.row, shard.state);
  const auto& first = shard.row->first();
  group_setup setup{group_id{shard.row->group()}, epoch_id{first.number()}, members_of(first),
                    options_of(first)};
  setup.level = first.level();
  setup.shard = std::move(shard);
  return setup;
}

replica_stats replay_group(const node_setup& node, group_setup setup, const journal* backlog) {
  node_identity who{0, node.self, node.disk, node.boot, {}};
  idle_runner runner;
  runner.backlog = backlog;
  group{node, std::move(setup), runner}.start(who);
  return std::move(runner.figures);
}

}  // namespace quorate
