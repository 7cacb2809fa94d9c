// SPDX-License-Identifier: BSD-3-Clause
// Converts between etcd's database and a node's state.
#pragma once

#include "runtime/etcd/files/import.hpp"
#include "runtime/recovery/node_storage.hpp"

namespace quorate {

struct etcd_import_setup {
  std::string file;
  const cluster_spec& spec;
  /// For --restore: the file needs its checksum, and the history gets the usual limits.
  bool is_backup = false;
  /// Returns false to give up. Optional.
  std::function<bool()> may_continue = {};
  /// Gets the lines about progress that the log gets. Optional.
  std::function<void(const std::string&)> progress = {};
};

/// Replaces the state, atomically and durably. Errors: bad_config, io_failed, and shutting_down if it gave up.
[[nodiscard]] std::variant<etcd_files::imported, failure>
import_etcd_state(const node_storage& storage, const etcd_import_setup& setup, node_logger& log);

/// Returns the generator of admin_backend::etcd_backup, and sets `head.revision`. Destroying the generator ends the thread
/// and then releases `ticket`. `machine` is the name of the cluster's state machine, which has a key-value store.
[[nodiscard]] std::function<bool(std::string&)> begin_etcd_backup(const node_storage& storage,
                                                                  std::string_view machine,
                                                                  std::shared_ptr<void> ticket,
                                                                  wire::SnapshotHead& head);

}  // namespace quorate
