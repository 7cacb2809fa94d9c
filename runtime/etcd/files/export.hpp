// SPDX-License-Identifier: BSD-3-Clause
// Writes a replica's state as etcd's database.
#pragma once

#include "runtime/etcd/files/bolt_writer.hpp"
#include "runtime/etcd/files/record_sorter.hpp"
#include "runtime/etcd/files/schema.hpp"

namespace quorate::etcd_files {

struct export_options {
  store_location store = {};
  log_index next = {};  ///< of the state
  sort_space sorting = {};
  /// Called for every record, also long before the first byte is written. It may throw. Optional.
  std::function<void()> check_cancelled = {};
};

/// Writes all that `import_database` reads, except the final checksum. `state` must not change meanwhile.
/// Throws `bad_file`, and `kvs::damaged` for an unreadable row.
void export_database(const store_view& state, const export_options& options, const byte_sink& sink);

}  // namespace quorate::etcd_files
