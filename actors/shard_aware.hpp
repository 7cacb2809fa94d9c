// SPDX-License-Identifier: BSD-3-Clause
// An optional hook of a state machine that behaves differently in a keyspace.
#pragma once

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
};

}  // namespace quorate
