// SPDX-License-Identifier: BSD-3-Clause
// Builds a replica's state from etcd's database.
#pragma once

#include "runtime/etcd/files/bolt_reader.hpp"
#include "runtime/etcd/files/schema.hpp"
#include "runtime/machines/kv/limits.hpp"

namespace quorate::etcd_files {

struct import_options {
  store_location store = {};
  kvs::history_limits history = {INT64_MAX, INT64_MAX};
  bool requires_users = false;  ///< turns access control on, also if it was off in etcd
  bool has_etcd_users = false;  ///< for etcd mode: see access_rules::adopt_etcd_users
  /// Of records in memory at a time. The rows depend on it, so members that import together must agree.
  std::size_t batch_bytes = 2U << 20;
  /// Gets the bytes of records so far, after each batch. It may throw. Optional.
  std::function<void(std::uint64_t bytes)> progress = {};
};

struct imported {
  log_index
      next;  ///< the log index at which the state continues; not 0, so that a new member asks for a snapshot
  std::uint64_t revision = 0;
  std::uint64_t keys = 0;
  std::string digest;  ///< SHA-256 of all that was written
};

/// Writes the keys with their history, the leases, users and roles, and the bucket `quorate` into the empty state `to`.
/// Leases begin their whole TTL again. The memory does not depend on the number of keys. Throws `bad_file`.
[[nodiscard]] imported import_database(const bolt_reader& database, changing_state& to,
                                       const import_options& options);

}  // namespace quorate::etcd_files
