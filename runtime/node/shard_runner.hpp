// SPDX-License-Identifier: BSD-3-Clause
// What a runner provides for shards, beyond `role_runner`.
#pragma once

#include "actors/store.hpp"

namespace quorate {

/// Implemented for processes, for `local_cluster` and by the simulator. Called from the node's role.
class shard_runner {
public:
  virtual ~shard_runner() = default;

  /// Opens the group's store, creating it if needed. It stays valid until the group is erased or the node ends.
  [[nodiscard]] virtual store& open_store(group_id group) = 0;
  /// In this order: ends the group's roles, erases their journal rows durably, erases the store or sets it aside, and sends
  /// `shard_erased` to the reconciler. It need not wait for any of this. The group may have no roles or store.
  virtual void erase_group(group_id group, bool set_aside) = 0;
  /// While a group is asleep, `out.now()` stands still for its roles and their timers do not fire. They still handle messages,
  /// and what they save lazily still reaches the journal. A group starts awake. Its feed never sleeps, because it
  /// sets timers only while it has rows to deliver.
  virtual void set_asleep(group_id group, bool asleep) = 0;
  /// A paused group writes nothing: its clock stands as in sleep, whatever `set_asleep` says, and messages from other nodes
  /// to its roles are dropped. A runner whose disk cannot fill up need not implement it.
  virtual void set_paused(group_id /*group*/, bool /*paused*/) {}
};

}  // namespace quorate
