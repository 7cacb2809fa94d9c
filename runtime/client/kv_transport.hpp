// SPDX-License-Identifier: BSD-3-Clause
// Sends the key-value store's commands and queries to group 0 or to the shards of a keyspace.
#pragma once

#include "runtime/client/keyspace_client.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/shards/keyspace_cursor.hpp"

#include <variant>

namespace quorate {

/// In a keyspace, a request's routing key is that of the first key that it touches, and a range that spans
/// shards is read from all of them and merged. A request to a keyspace whose machine has no key-value store
/// fails with invalid_command.
class kv_transport {
public:
  /// For group 0.
  explicit kv_transport(client& through) : place_(through, {}) {}
  explicit kv_transport(keyspace_client keyspace) : place_(std::move(keyspace)) {}

  void submit(const kvs::msg::Command& command, client::callback done) const;
  /// See client::settle.
  [[nodiscard]] client::answer settle(const kvs::msg::Command& command) const;
  void query(const kvs::msg::Query& query, client::callback done) const;
  /// Follows the history of the shard that holds all of `range`. In a keyspace, it waits for the keyspace's
  /// description. Returns 0 after `told` has got an error. `resumed`: the cluster has reported the revision before `from`.
  std::uint64_t follow(const kvs::msg::Range& range, std::uint64_t from, client::follower told,
                       bool resumed = false) const;
  /// Returns cross_shard, with the remedy, if the range has keys in several shards.
  [[nodiscard]] status check_one_shard(const kvs::msg::Range& range) const;
  /// A cheap query for the newest revision. It stays within `range`, since the user may have no access outside it.
  [[nodiscard]] static kvs::msg::Query probe_of(const kvs::msg::Range& range);
  /// Sends that query to every shard, and waits. This also brings the keyspace's description up to date.
  [[nodiscard]] std::variant<keyspace_cursor, failure> newest_cursor(const kvs::msg::Range& range) const;
  /// Addresses all of one shard, as long as the keyspace has the machine and the number of shards of `keyspace`.
  [[nodiscard]] keyspace_client in_shard(const keyspace_description& keyspace, std::uint32_t shard) const;

  [[nodiscard]] const keyspace_client& place() const { return place_; }
  [[nodiscard]] client& connection() const { return place_.connection(); }
  [[nodiscard]] bool in_keyspace() const { return !place_.part().keyspace.empty(); }

private:
  keyspace_client place_;
};

}  // namespace quorate
