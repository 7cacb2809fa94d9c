// SPDX-License-Identifier: BSD-3-Clause
// The buckets and keys of etcd's database.
#pragma once

#include "actors/bytes.hpp"
#include "actors/service.hpp"
#include "actors/wording.hpp"
#include "runtime/etcd/files/input_file.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate::etcd_files {

namespace buckets {

inline constexpr std::string_view key = "key";  ///< every retained change, under its `revision_key`
inline constexpr std::string_view meta = "meta";
inline constexpr std::string_view lease = "lease";
inline constexpr std::string_view auth = "auth";
inline constexpr std::string_view users = "authUsers";
inline constexpr std::string_view roles = "authRoles";
inline constexpr std::string_view members = "members";
inline constexpr std::string_view own = "quorate";  ///< etcd keeps it without reading it

}  // namespace buckets

inline constexpr std::string_view scheduled_compaction_key = "scheduledCompactRev";
inline constexpr std::string_view finished_compaction_key = "finishedCompactRev";
inline constexpr std::string_view auth_enabled_key = "authEnabled";
inline constexpr std::uint32_t own_bucket_version = 1;

inline constexpr std::size_t revision_key_bytes = 17;
/// Follows the key of a deletion.
inline constexpr char tombstone_mark = 't';

[[nodiscard]] inline std::string revision_key(kvs::place at) {
  return ordered_key(at.main) + '_' + ordered_key(at.sub);
}

template <class Record>
[[nodiscard]] Record parse_record(std::string_view bucket, std::string_view bytes) {
  Record record;
  if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    throw bad_file{"the file is damaged: the bucket " + quorate::quoted(bucket) +
                   " has an unreadable record"};
  return record;
}

/// Where the key-value store is in a replica's state.
struct store_location {
  bool has_services = true;  ///< otherwise the store is the whole machine

  [[nodiscard]] service_id service() const { return has_services ? key_value_service : 0; }
  [[nodiscard]] std::string prefix() const {
    return std::string{store_keys::machine}.append(has_services ? 1 : 0,
                                                   static_cast<char>(key_value_service));
  }
  /// `state` outlives the result.
  [[nodiscard]] std::shared_ptr<const store_view> rows_in(const store_view& state) const {
    auto machine = std::make_shared<machine_view>(state);
    return has_services ? view_of_service(std::move(machine), key_value_service) : machine;
  }
};

}  // namespace quorate::etcd_files
