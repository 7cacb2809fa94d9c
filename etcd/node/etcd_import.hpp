// SPDX-License-Identifier: BSD-3-Clause
// Makes etcd's database the state of a node that has no cluster yet.
// Internal header: it may change in any release.
#pragma once

#include "etcd/files/import.hpp"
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

[[nodiscard]] bool is_etcd_database(const std::string& file);

/// `restore_snapshot` for such a file. The cluster's settings are those of `setup.spec`. \pre the node has no cluster
[[nodiscard]] status restore_etcd_backup(const node_storage& storage, const etcd_import_setup& setup,
                                         node_logger& log, const std::function<status()>& before_commit,
                                         std::string_view origin);

}  // namespace quorate
