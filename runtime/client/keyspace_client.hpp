// SPDX-License-Identifier: BSD-3-Clause
// A client's requests to one keyspace.
#pragma once

#include "actors/service.hpp"
#include "runtime/client/client.hpp"

namespace quorate {

struct keyspace_description {
  errc code = errc::ok;
  std::string why = {};  ///< one sentence if the code is not ok
  std::string machine = {};
  std::uint32_t shards = 0;
  std::uint64_t id = 0;  ///< unique, also among keyspaces of one name; 0 from a node before version 0.5

  /// Prefixes `bytes` with the service if the machine has several.
  [[nodiscard]] payload body_for(service_id service, std::string_view bytes) const {
    return has_services() ? to_service(service, bytes) : payload{std::string{bytes}};
  }
  /// The number under which the machine offers the service's events.
  [[nodiscard]] service_id events_of(service_id service) const { return has_services() ? service : 0; }
  [[nodiscard]] bool has_services() const { return is_services_machine(machine); }
};

/// Sends each request straight to a member of the shard of its key, and follows shards when they move. It is
/// a cheap value that refers to its client, which must outlive it. Its functions behave like those of
/// `client`. Further errors, with which nothing was executed: no_such_keyspace, and cross_shard if a request
/// touches another routing key than its own.
///
///   auto users = client.keyspace("users");
///   users.submit("alice", quorate::payload{"deposit 12"}, [](const quorate::client::answer& a) { … });
///   quorate::kv{users}.put("{alice}/cart", "3");
class keyspace_client {
public:
  keyspace_client(client& through, shard_selector part) : client_(&through), part_(std::move(part)) {}

  /// The same keyspace, with each request addressed to all of one shard instead of its key's routing key.
  /// `shards` is the keyspace's number of shards, as `describe` reports it. Requests and streams fail with
  /// precondition_failed if it has another, because `number` then means other keys; `describe` returns the new one afterwards.
  [[nodiscard]] keyspace_client shard(std::uint32_t number, std::uint32_t shards) const;
  /// The same without the number of shards, which only a keyspace that was never split accepts.
  [[nodiscard]] keyspace_client shard(std::uint32_t number) const;
  /// The same for queries of every shard, each at its own moment. `split_responses`
  /// (runtime/shards/shard_scope.hpp) takes the result apart.
  [[nodiscard]] keyspace_client every_shard() const;
  /// The same, but requests fail with `moved` if the keyspace has been created anew with another machine.
  [[nodiscard]] keyspace_client for_machine(std::string machine) const;

  void submit(std::string key, payload body, client::callback done) const {
    submit(std::move(key), std::move(body), {}, std::move(done));
  }
  /// Idempotency keys count per shard.
  void submit(std::string key, payload body, std::string idempotency, client::callback done) const;
  [[nodiscard]] client::answer settle(const std::string& key, const payload& body,
                                      std::string idempotency = {}) const;
  void query(std::string key, std::string request, client::callback done,
             client::consistency wanted = client::consistency::linearizable) const;
  /// Waits for the result of a query. Not from a callback.
  [[nodiscard]] client::answer ask(std::string key, std::string request,
                                   client::consistency wanted = client::consistency::linearizable) const;

  /// Follows the event rows of the selected `shard`; without one, the stream ends with cross_shard. It
  /// survives moves, and ends with `compacted` if the shard is restored, and with precondition_failed if it is split. A machine
  /// without services has the service 0.
  std::uint64_t follow(service_id service, std::optional<std::uint64_t> from, client::follower told) const;
  void unfollow(std::uint64_t stream) const { client_->unfollow(stream); }

  /// Reports the keyspace's machine and number of shards; at once if the client knows them.
  void describe(std::function<void(const keyspace_description&)> done) const;
  /// Waits for it. Not from a callback.
  [[nodiscard]] keyspace_description describe() const;

  [[nodiscard]] client& connection() const { return *client_; }
  [[nodiscard]] const shard_selector& part() const { return part_; }

private:
  friend class kv_transport;

  /// Like `follow`, but may leave out the rows of other keys; see feed_row::follows_skipped.
  /// For `resumed`, see feed_subscribe.
  std::uint64_t follow_key(service_id service, std::uint64_t from, key_filter only, client::follower told,
                           bool resumed = false) const;

  client* client_;
  shard_selector part_;
};

}  // namespace quorate
