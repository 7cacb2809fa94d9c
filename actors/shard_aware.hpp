// SPDX-License-Identifier: BSD-3-Clause
// An optional hook of a state machine that behaves differently in a keyspace.
#pragma once

#include "actors/errors.hpp"
#include "actors/state_machine.hpp"

#include <cstdint>
#include <string_view>

namespace quorate {

/// A second base class for a `state_machine`. Most machines run in a shard unchanged and do not need it.
class shard_aware {
public:
  virtual ~shard_aware() = default;

  /// Called once, before any other function, on an instance that runs one of a keyspace's `shards` shards.
  /// The machine may divide its default limits by that number, and reject features that need a single order
  /// with errc::cross_shard.
  virtual void run_in_shard(std::uint32_t shards) = 0;
  /// Called once, directly before `run_in_shard`, with the name of the keyspace and the number of the shard. A shard that
  /// returns as NAME-recovered keeps its earlier name.
  virtual void set_shard(std::string_view /*keyspace*/, std::uint32_t /*shard*/) {}

  // When a keyspace gets more shards, each new shard begins with a copy of the whole shard that had its keys. A row that
  // belongs to another shard is *foreign*. The functions below must be deterministic, as `apply` is.

  /// Returns why `state` cannot be divided among more shards. The default always refuses.
  [[nodiscard]] virtual status check_split(const store_view& /*state*/) const {
    return failure{errc::precondition_failed, "its state machine does not override shard_aware::check_split"};
  }
  /// Called before `prepare_split`, unless the operator forces the split. Refuses while a split would stop a client.
  [[nodiscard]] virtual status check_clients_for_split(const store_view& /*state*/) const { return {}; }
  /// Called through the log before a shard splits while it serves. Unless it refuses, the state must stay divisible until
  /// `cancel_split` or `inherit`. Override both if a command could make `check_split` refuse, and reject such commands meanwhile.
  /// A refusal must change nothing. It may be called again without a cancellation in between.
  [[nodiscard]] virtual status prepare_split(machine_state& state) const { return check_split(state); }
  /// Undoes `prepare_split`. It may also be called on a state that is not prepared.
  virtual void cancel_split(machine_state& /*state*/) const {}
  /// Called once on the new shard's copy, before its first command, to record that it has foreign rows. From then on, no
  /// command or query may see them. The copy may itself have unpruned rows of an earlier split. The work must be bounded.
  /// \pre `check_split` or `prepare_split` accepted the state, and the number of shards is `earlier_shards` times a power of two above 1
  virtual void inherit(machine_state& /*state*/, std::uint32_t /*earlier_shards*/) const {}
  /// Whether `prune` has work left. Called from any thread, and only in a keyspace that has been split.
  [[nodiscard]] virtual bool needs_pruning(const store_view& /*state*/) const { return false; }
  /// Erases a bounded number of foreign rows. It runs through the shard's log until `needs_pruning` returns false.
  virtual void prune(machine_state& /*state*/) const {}
};

}  // namespace quorate
