// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a client protocol takes consistent backups.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/shards/cut_omissions.hpp"
#include "runtime/shards/shard_map.hpp"

#include <functional>
#include <variant>

namespace quorate {

/// See runtime/shards/cuts.proto. The caller checks permissions. Thread-safe, and no function blocks.
class cut_backend {
public:
  /// Called once, on any thread, unless the node stops first. After a success, the body is a JSON object.
  using reply_handler = std::function<void(const client_reply&)>;

  struct page_read {
    client_request request;
    /// Turns the reply's body into the next cursor's length (4 bytes, little-endian), that cursor, and the next bytes of a
    /// snapshot file. The cursor is empty at the end.
    std::function<std::variant<std::string, failure>(std::string_view body)> finish;
  };

  virtual ~cut_backend() = default;

  /// Covers all groups if `keyspace` is empty. \pre otherwise, no omissions are allowed
  virtual void create(const std::string& keyspace, cuts::omissions allowed, duration timeout,
                      reply_handler done) = 0;
  virtual void renew(std::uint64_t id, duration timeout, reply_handler done) = 0;
  /// With `saved_bytes`, also records that a backup has been completed.
  virtual void end(std::uint64_t id, std::optional<std::uint64_t> saved_bytes, duration timeout,
                   reply_handler done) = 0;
  /// Reads from the shard, or from group 0 if `row` is null. The first cursor is empty. Nothing if the cursor is invalid.
  [[nodiscard]] virtual std::optional<page_read> read(std::uint64_t id, const shard_row& row,
                                                      std::string_view cursor) const = 0;
};

}  // namespace quorate
