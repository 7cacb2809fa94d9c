// SPDX-License-Identifier: BSD-3-Clause
// How commands and changes of group 0's members change the shard map.
#pragma once

#include "runtime/shards/shard_map.hpp"

namespace quorate {

struct map_result {
  errc code = errc::ok;
  std::string body;     ///< the map's version (8 bytes, little-endian), or the reason for a failure
  shared_map map = {};  ///< the new map; null if nothing changed
};

/// Executes a serialized shards::Command of the batch at `index`, and appends its writes. The result depends
/// only on the arguments. `record` is group 0's.
[[nodiscard]] map_result execute_map_command(const shard_map& map, std::string_view command,
                                             const wire::Epoch& record, log_index index, store_batch& writes);

/// Returns invalid_command unless the name, the machine, the protocol and the numbers of shards and replicas
/// are valid.
[[nodiscard]] status check_keyspace(const shards::Keyspace& keyspace);

/// Refuses a change of group 0's record that drops a node with replicas, unless the node's drain was forced,
/// a new disk takes its seat, or it is unheard and a new disk or a standby replaces it.
[[nodiscard]] status check_holders_stay(const shard_map& map, const wire::Epoch& before,
                                        const wire::Epoch& after);

/// Forgets that nodes were draining once they are no longer in `record`. Returns null if nothing changes.
[[nodiscard]] shared_map forget_departed_nodes(const shard_map& map, const wire::Epoch& record,
                                               log_index index, store_batch& writes);

/// Marks every row as lost after a forced recovery or a restore of group 0. The lost history may have moved
/// any shard, and a node that a row lists may have an empty disk, so no replica may start from these rows.
/// Surviving replicas bring their shards back; see map_claims.hpp.
void lose_all_shards(const shard_map& map, const wire::Epoch& record, store_batch& writes);

}  // namespace quorate
