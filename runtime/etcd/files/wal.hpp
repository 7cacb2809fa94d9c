// SPDX-License-Identifier: BSD-3-Clause
// Reads from etcd's write-ahead log what its database does not tell.
#pragma once

#include "runtime/etcd/files/input_file.hpp"

#include <map>

namespace quorate::etcd_files {

struct wal_summary {
  std::uint64_t member_id = 0;
  std::uint64_t cluster_id = 0;
  /// The index of the last entry with a request. It may be too high if entries were replaced.
  std::uint64_t last_request = 0;
  /// The same without requests that change only leases, or nothing that is imported. etcd 3.4 does not count those
  /// in `applied`.
  std::uint64_t last_write = 0;
  std::uint64_t applied = 0;  ///< the database's index; set it before `read`
  /// The leases that entries beyond `applied` have last granted (true) or revoked (false).
  std::map<std::uint64_t, bool> later_leases;
  /// The JSON of the members that the entries from index 1 on add, by ID.
  std::map<std::uint64_t, std::string> first_members;

  /// Adds the next file of the log. Throws `bad_file`.
  void read(const byte_source& segment);
  /// Whether the log is as a restore writes it. Up to etcd 3.4, the database then still lists the former members.
  [[nodiscard]] bool has_only_members() const { return last_request == first_members.size(); }
};

}  // namespace quorate::etcd_files
