// SPDX-License-Identifier: BSD-3-Clause
// A node's part in consistent backups.
#pragma once

#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/ports/gateway/cut_backend.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/server/timed_reader.hpp"
#include "runtime/shards/cuts.pb.h"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// Runs a cuts::coordinator for each request, and turns the pages of views into snapshot files. It has no state between
/// requests, so each may go to another node.
class node_cuts final : public cut_backend {
public:
  struct parts {
    const node_storage& storage;  ///< outlives the object
    std::string machine;          ///< of group 0
    std::function<shared_view()> view;
    /// Sends the requests together. Each reply has its request's ID, and arrives after this function has returned or on
    /// another thread.
    std::function<void(std::vector<client_request>, const reply_handler&)> submit;
    std::function<std::uint64_t()> calendar_ms = wall_clock_ms;
  };

  explicit node_cuts(parts given) : parts_(std::move(given)) {}

  void create(const std::string& keyspace, cuts::omissions allowed, duration timeout,
              reply_handler done) override;
  void renew(std::uint64_t id, duration timeout, reply_handler done) override;
  void end(std::uint64_t id, std::optional<std::uint64_t> saved_bytes, duration timeout,
           reply_handler done) override;
  [[nodiscard]] std::optional<page_read> read(std::uint64_t id, const shard_row& row,
                                              std::string_view cursor) const override;

private:
  /// Orders the command in all groups. Only group 0's reply is awaited, since a shard's views also end by themselves.
  void broadcast(const cuts::Command& command, duration timeout, reply_handler done);
  /// `body` has the rows that describe the view.
  [[nodiscard]] std::variant<std::string, failure> first_page(std::uint64_t id, const shard_row& row,
                                                              std::string_view body) const;

  parts parts_;
  mutable timed_reader disk_{std::chrono::seconds{2}};  ///< the last member, because its reads use `parts_`
};

}  // namespace quorate
