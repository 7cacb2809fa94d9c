// SPDX-License-Identifier: BSD-3-Clause
// Clients of the key-value store that put, read and follow keys all the time, and judge what they were told.
#pragma once

#include "runtime/client/kv.hpp"
#include "tests/harness/checks/linearizability.hpp"
#include "tests/harness/process/http_client.hpp"
#include "tests/harness/workloads/models.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

namespace quorate::testing {

/// What clients of the key-value store did and saw.
struct kv_history {
  std::map<std::string, std::vector<timed<key_model::operation>>> by_key;
  std::map<std::int64_t, std::string> puts;  ///< acknowledged, by revision: "key=value"
  std::map<std::int64_t, std::string> told;  ///< by a watch, which has begun at some moment
};

/// All that is wrong, one line each; empty where nothing is:
/// - there is an order that explains what was put to and read from each key;
/// - from its first event on the watch has told every acknowledged put, at its revision.
[[nodiscard]] std::string violations(kv_history history);

/// One client for each node, over HTTP, which stays with it; and one watch through the C++ client, at whichever node is there. They go
/// on until `stop`, whatever happens to the nodes.
class kv_clients {
public:
  /// `nodes`: where each answers clients; `peers`: where it listens for other nodes. `name`: no other clients' keys begin with it.
  /// With `etcd`, the same nodes' etcd ports, half of the puts and gets go there.
  kv_clients(std::string name, const std::vector<endpoint>& nodes, client_options peers,
             std::vector<endpoint> etcd = {});
  ~kv_clients();
  kv_clients(const kv_clients&) = delete;
  kv_clients& operator=(const kv_clients&) = delete;

  /// Ends when all have their last answers. \returns the violations; and whether a key that was to live for a while has ended earlier,
  /// two puts have one revision, or the watch has told anything twice or out of order
  [[nodiscard]] std::string stop();

  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_.load(); }
  [[nodiscard]] std::uint64_t acknowledged_by_etcd_ports() const {
    return acknowledged_by_etcd_ports_.load();
  }

private:
  using clock = std::chrono::steady_clock;
  struct seen : kv_history {
    std::string wrong;
  };

  void run(std::size_t number, const endpoint& at);
  /// Until the watch has told of this revision; not for ever.
  void wait_for_watch(std::int64_t revision);

  std::string name_;
  std::vector<endpoint> etcd_;
  std::atomic<bool> stopping_{false};
  std::atomic<std::uint64_t> acknowledged_{0};
  std::atomic<std::uint64_t> acknowledged_by_etcd_ports_{0};
  std::vector<seen> seen_;  // each thread has its own
  std::vector<std::thread> threads_;

  client client_;
  std::mutex mutex_;
  std::map<std::int64_t, std::string> told_;
  std::string watch_wrong_;
  std::unique_ptr<kv_watch> watch_;
};

}  // namespace quorate::testing
