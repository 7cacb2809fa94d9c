// SPDX-License-Identifier: BSD-3-Clause
// Reads the buckets of a bbolt file in order.
#pragma once

#include "runtime/etcd/files/input_file.hpp"

#include <functional>
#include <map>
#include <string_view>

namespace quorate::etcd_files {

/// Holds one page for each level of a tree. All functions throw `bad_file`. Pages have no checksums, so only `has_checksum`
/// rules out a changed value.
/// Invariant: whatever the file contains, a scan reads no more pages than the file has.
class bolt_reader {
public:
  using visitor = std::function<void(std::string_view key, std::string_view value)>;

  [[nodiscard]] static bool has_magic(const byte_source& file);

  /// `file` outlives the object.
  explicit bolt_reader(const byte_source& file);

  /// Whether the file ends in the SHA-256 that etcd's Snapshot call appends. Reads all of it, and throws on a mismatch.
  [[nodiscard]] bool has_checksum() const;
  [[nodiscard]] bool has_bucket(std::string_view name) const { return buckets_.contains(name); }
  /// Visits the records in ascending order of their keys. A missing bucket has none.
  void scan(std::string_view bucket, const visitor& visit) const;
  /// Empty if it is missing. Scans the bucket.
  [[nodiscard]] std::string get(std::string_view bucket, std::string_view key) const;

private:
  class walk;

  const byte_source& file_;
  std::uint64_t page_bytes_ = 0;
  std::uint64_t pages_ = 0;
  std::map<std::string, std::string, std::less<>> buckets_;
};

}  // namespace quorate::etcd_files
