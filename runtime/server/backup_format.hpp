// SPDX-License-Identifier: BSD-3-Clause
// Another system's backup files, which a module lets a node read and write.
// Internal header: it may change in any release.
#pragma once

#include "runtime/recovery/node_storage.hpp"

namespace quorate {

/// It is independent of the start mode and the ports: any node can be restored from such a file. Thread-safe.
class backup_format {
public:
  /// The functions are those of `restore_from`, except that `confirm` and `may_continue` are not null.
  struct restore_request {
    const node_storage& storage;
    const cluster_spec& spec;
    std::string file;
    std::string_view origin;  ///< as for `restore_snapshot`
    node_logger& log;
    std::function<bool()> may_continue;
    std::function<void(const std::string&)> progress;
    std::function<status()> confirm;
  };

  virtual ~backup_format() = default;

  [[nodiscard]] virtual bool recognizes(const std::string& file) const = 0;
  /// \pre the file is recognized, and the node has no cluster
  [[nodiscard]] virtual status restore(const restore_request& request) const = 0;
  /// Returns a generator of the file's pieces, or null if too many backups are running.
  [[nodiscard]] virtual std::function<bool(std::string&)>
  begin_backup(const node_storage& storage, std::string_view machine, wire::SnapshotHead& head) const = 0;
};

}  // namespace quorate
