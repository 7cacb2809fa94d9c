// SPDX-License-Identifier: BSD-3-Clause
// Clients that contend for one etcd lock with repeated, cancelled and disconnected calls.
#pragma once

#include "tests/harness/process/http_client.hpp"
#include "tests/harness/process/lock_history.hpp"

#include <atomic>
#include <thread>

namespace quorate::testing {

/// Three clients, each of which sends Lock and Campaign calls to all nodes. They go on until `stop`, whatever
/// happens to the nodes.
class lock_clients {
public:
  /// `etcd`: the nodes' etcd ports, without TLS. No other key may begin with `name` and a slash.
  lock_clients(const std::string& name, const std::vector<endpoint>& etcd, std::uint64_t seed);
  ~lock_clients();
  lock_clients(const lock_clients&) = delete;
  lock_clients& operator=(const lock_clients&) = delete;

  /// Returns the violations once the clients have ended.
  [[nodiscard]] std::string stop();
  /// The number of sessions that have held the lock.
  [[nodiscard]] std::uint64_t granted() const { return granted_.load(); }

private:
  class contender;

  void join();

  std::atomic<bool> stopping_{false};
  std::atomic<std::uint64_t> granted_{0};
  std::vector<lock_history> histories_;  ///< each thread has its own
  std::vector<std::thread> threads_;
};

}  // namespace quorate::testing
