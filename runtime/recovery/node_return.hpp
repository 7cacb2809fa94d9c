// SPDX-License-Identifier: BSD-3-Clause
// How a node with data returns to a cluster that has gone on without it.
// Internal header: it may change in any release.
#pragma once

#include "runtime/recovery/joining.hpp"
#include "runtime/recovery/node_storage.hpp"

#include <thread>

namespace quorate {

/// What a node that belongs to a cluster and was started with --join has to do.
enum class join_need : std::uint8_t {
  none,
  unknown,          ///< the member has not responded
  after_removal,    ///< the cluster has removed the node
  after_recovery,   ///< the cluster was restored or forcibly recovered
  awaits_level,     ///< the same, but its feature level does not let the node return
  barred_old_copy,  ///< the same, but the node may have forgotten votes in its shards
  replaced,         ///< another disk has the node's name
  left_out,         ///< the node is empty, and the others have a cluster
};

/// Decides by a member's own welcome, which was fetched before this call.
[[nodiscard]] join_need join_need_of(const node_storage& storage, const std::optional<wire::Hello>& theirs);

/// Moves the node to the later history of `welcome`. Its shard replicas stay, and group 0's state is saved in a snapshot file
/// in the data directory. `machine` is the name of the cluster's state machine. Errors: io_failed.
/// Durability: one commit of the journal decides it, and `finish_return` completes it after a crash.
/// \pre the state has all of the journal's log, and `welcome` lists the node as an observer
[[nodiscard]] status return_to_history(const node_storage& storage, const wire::Hello& welcome,
                                       std::string_view machine, node_logger& log);

/// Empties group 0's state if it still belongs to the history that the node has left. Errors: io_failed.
[[nodiscard]] status finish_return(const node_storage& storage);

/// Goes on asking the member after a start at which the need to join could not be decided.
class join_watch {
public:
  /// Calls `restart` at most once, on its own thread, if the node has to join. `storage` must outlive the object.
  join_watch(const node_storage& storage, member_to_ask member, std::function<void()> restart);

private:
  std::jthread thread_;
};

}  // namespace quorate
