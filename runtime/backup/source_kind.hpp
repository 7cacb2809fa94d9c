// SPDX-License-Identifier: BSD-3-Clause
// Identifies what a path or URL holds, so that a command can name the right one for it.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>

namespace quorate::backups {

enum class source_kind : std::uint8_t {
  unknown,  ///< also if it is missing, damaged or a pipe
  snapshot,
  shard_snapshot,
  etcd_database,
  keyspace_backup,
  cluster_backups  ///< a target, or one backup in it
};

/// Reads only names and headers, and sends no request.
[[nodiscard]] source_kind identify_source(const std::string& source);

/// Throws std::runtime_error, with the commands for it, if `source` is of a known kind that is not `accepted`.
void require_source(const std::string& source, std::initializer_list<source_kind> accepted);

}  // namespace quorate::backups
