// SPDX-License-Identifier: BSD-3-Clause
// A client's session with a cluster, independent of how it is connected.
#pragma once

#include "runtime/client/backend.hpp"
#include "runtime/client/client_actor.hpp"

#include <caf/actor_control_block.hpp>

#include <memory>

namespace quorate {

/// Takes requests from any thread and queues them for the client's actor. A subclass supplies the connections.
class client_session : public backend {
public:
  client_session() = default;
  client_session(const client_session&) = delete;
  client_session& operator=(const client_session&) = delete;

  void submit(request one);
  void submit(std::vector<request> requests) override;
  /// Returns 0 after `close`.
  std::uint64_t follow(client_streams::wish wanted, follower receive, shard_selector shards = {});
  std::uint64_t follow(service_id service, std::uint64_t from, follower receive) override;
  std::uint64_t follow_shard(const shard_selector& shard, service_id service, std::uint64_t from,
                             follower receive) override;
  std::uint64_t follow_key(const shard_selector& shard, service_id service, std::uint64_t from,
                           const key_filter& only, follower receive) override;
  void acknowledge(std::uint64_t stream, std::size_t bytes) override;
  /// Waits for a running callback of the stream, unless it is called from it.
  void unfollow(std::uint64_t stream) override;
  /// See keyspace_client::describe.
  void describe(const std::string& keyspace, std::function<void(const keyspace_description&)> done) override;
  void post_warning(const std::string& message) override;

  /// No node was ever reached, and the reason is known for each.
  [[nodiscard]] bool never_reached() const { return inbox_->never_reached; }

protected:
  /// Spawns the actor. \pre it is called once, before any other function
  void start(caf::actor_system& system, client_actor_setup setup);
  /// Passes the actor a new connection, or the reason why there is none. See client_dialled.
  void report_dial(std::uint64_t attempt, const caf::strong_actor_ptr& handshake, std::string why = {},
                   bool may_come = false);
  /// Tells the actor to complete all requests and exit. \returns the actor, or null if it was told before
  caf::strong_actor_ptr stop();

private:
  /// Queues the request, or returns why it is refused. \pre the inbox is locked
  [[nodiscard]] errc enqueue(request& one);
  /// \pre the inbox is locked and not closed
  void wake();

  std::shared_ptr<client_inbox> inbox_ = std::make_shared<client_inbox>();
  caf::strong_actor_ptr actor_;  ///< guarded by the inbox's mutex
  std::size_t waiting_max_ = 0;
};

}  // namespace quorate
