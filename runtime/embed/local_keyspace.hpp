// SPDX-License-Identifier: BSD-3-Clause
// Requests to one keyspace of a local cluster.
#pragma once

#include "actors/traffic.hpp"

#include <functional>
#include <future>
#include <string>

namespace quorate {

class local_cluster;

/// Any node takes any request, and routes it to the shard of its key. Thread-safe. The cluster must outlive it.
class local_keyspace {
public:
  local_keyspace(local_cluster& cluster, std::string name) : cluster_(&cluster), name_(std::move(name)) {}

  /// As `local_cluster::submit`. Further errors: no_such_keyspace, and cross_shard if the machine's `needs` name a key with
  /// another routing key than the request's.
  void submit(node_id node, client_request request, std::function<void(client_reply)> done) const;

  /// The same with a future. Not under the deterministic coordinator.
  [[nodiscard]] std::future<client_reply> write(node_id node, std::string key, std::string body,
                                                duration timeout = std::chrono::seconds{5}) const;
  /// A linearizable query in the shard of `key`.
  [[nodiscard]] std::future<client_reply> read(node_id node, std::string key, std::string query,
                                               duration timeout = std::chrono::seconds{5}) const;

private:
  [[nodiscard]] std::future<client_reply> reply_to(node_id node, client_request request) const;

  local_cluster* cluster_;
  std::string name_;
};

}  // namespace quorate
