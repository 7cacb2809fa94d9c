// SPDX-License-Identifier: BSD-3-Clause
// Makes a copy of a shard's state into the state of one of its descendants.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/shards/shard_stores.hpp"

#include <variant>

namespace quorate {

struct shard_descendant {
  std::string keyspace;
  std::uint32_t shard = 0;
  std::uint32_t shards = 0;
};

/// Returns the changes to `ancestor`, the whole store of one of `earlier_shards` shards, or why the machine refuses.
/// \pre the descendant has more shards, and they descend from `earlier_shards`
[[nodiscard]] std::variant<store_batch, failure> divide_shard(const machine_factory& make_machine,
                                                              const store_view& ancestor,
                                                              std::uint32_t earlier_shards,
                                                              const shard_descendant& descendant);

/// The resulting store depends only on the state at the seal, however many batches the parent has executed since.
/// Fails if the parent has not been sealed in favour of this child, or if the machine throws.
[[nodiscard]] std::variant<child_state, failure>
state_of_child(const machine_factory& make_machine, const store_view& parent, const shards::Shard& child);

}  // namespace quorate
