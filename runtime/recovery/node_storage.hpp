// SPDX-License-Identifier: BSD-3-Clause
// Opens a node's journal and state, and handles a damaged state.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/base/log/node_logger.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/segment_journal.hpp"

namespace quorate {

class disk_shard_stores;

/// A node's locked data directory, and the databases in it once they are open.
struct node_storage {
  std::unique_ptr<data_directory> disk;
  std::shared_ptr<segment_journal> journal;
  std::shared_ptr<rocks_store> state;
  std::shared_ptr<disk_shard_stores> shards;

  /// Returns what the node has saved about its cluster's bootstrap; nothing if that cannot be read.
  [[nodiscard]] std::optional<wire::Hello> bootstrap() const;
  /// Returns the newest epoch record of the state, if there is one.
  [[nodiscard]] std::optional<wire::Epoch> epoch() const;
};

struct storage_options {
  rocks_store::tuning sizes = {};
  bool verify_files = false;  ///< reads all files of the state first, as is needed after `on_damage`
  /// Called on any thread when the open state turns out to be damaged.
  std::function<void(const std::string& why)> on_damage = {};
  /// Called when a damaged state is about to be replaced. Optional.
  std::function<void()> on_repair = {};
  std::uint64_t shard_files = 0;     ///< file descriptors for the stores of all shards
  bool limits_shard_stores = false;  ///< opens no more of them than `shard_files` suffice for
  std::size_t shard_block_bytes = store_resources::cache_bytes;
  std::size_t shard_memtable_bytes = store_resources::write_buffer_bytes;
  std::shared_ptr<row_cache_budget> shard_rows = {};  ///< null: each shard has its own
};

/// Chooses a segment size that keeps the number of journal files small.
[[nodiscard]] segment_journal::tuning journal_sizes(const cluster_spec& spec);

/// Opens `node.journal`, `node.state` and `node.shards`, sized for the file system. May lower `spec.limits.log_bytes`.
///
/// A damaged state is set aside for one that the node can rebuild from its log or from a peer (state_restore.hpp). If it
/// has neither, the files stay as they are and the error names the remedy.
/// Errors: corrupt, bad_config, in_use, io_failed. \pre `node.disk` has begun its boot
[[nodiscard]] status open_storage(node_storage& node, cluster_spec& spec, const storage_options& options,
                                  node_logger& log);

}  // namespace quorate
