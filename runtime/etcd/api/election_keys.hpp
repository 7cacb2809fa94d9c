// SPDX-License-Identifier: BSD-3-Clause
// The keys of etcd's locks and elections, and the store's requests about them. Each contender has the key
// "<name>/<lease in hexadecimal>", and the oldest key holds the lock. etcd's client libraries use the same keys.
#pragma once

#include "runtime/etcd/api/context.hpp"
#include "runtime/machines/kv/kv.pb.h"

namespace quorate::etcd {

/// The pause before a request that has failed transiently is repeated.
inline constexpr std::chrono::milliseconds election_retry_interval{250};

/// Whether a request that failed with this code may succeed later.
[[nodiscard]] bool is_transient(errc code);

struct contender_key {
  contender_key(std::string lock_name, std::int64_t lease_id);

  std::string name;
  std::int64_t lease;
  std::string key;
};

[[nodiscard]] std::string contenders_begin(const std::string& name);
[[nodiscard]] std::string contenders_end(const std::string& name);
[[nodiscard]] access_need need_of_contenders(const context& node, const std::string& name);

/// Selects the oldest or the newest contender.
void select_contender(kvs::msg::Range& range, const std::string& name, kvs::msg::Range::Order order);

/// Adds the condition that `key` was created at `revision`; 0 means that it does not exist.
kvs::msg::Txn& if_created_at(kvs::msg::Command& command, const std::string& key, std::int64_t revision);
/// Adds the condition that `key` was last written at `revision`.
kvs::msg::Txn& if_written_at(kvs::msg::Command& command, const std::string& key, std::int64_t revision);
/// Makes `op` write the existing key again with the value that it has, which also removes its TTL.
kvs::msg::Put& set_rewrite(kvs::msg::Op& op, const contender_key& own);

/// A contender's key and the one before it, at one revision and without their values.
struct queue_place {
  std::int64_t revision = 0;
  std::optional<kvs::msg::KeyValue> own;  ///< empty unless it exists and was created at the expected revision
  std::optional<kvs::msg::KeyValue> predecessor;

  /// The query for the key that was created at revision `created`.
  [[nodiscard]] static kvs::msg::Query query(const contender_key& key, std::int64_t created);
  /// Returns nothing if `answer` is not an answer to `query`.
  [[nodiscard]] static std::optional<queue_place> parse(std::string_view answer, std::int64_t created);
};

}  // namespace quorate::etcd
