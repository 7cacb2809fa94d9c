// SPDX-License-Identifier: BSD-3-Clause
#include "tests/power/keyspace_log.hpp"

#include <thread>

namespace quorate::testing {

std::string keyspace_log_spec(std::size_t nodes) {
  return "\n  keyspaces = [ { name = \"events\", machine = \"append_log\", shards = 1, replicas = " +
         std::to_string(nodes) + " } ]";
}

std::vector<endpoint> keyspace_log_endpoints(const process_cluster& cluster) {
  auto endpoints = cluster.endpoints();
  for (auto& one : endpoints)
    one.keyspace = "events";
  return endpoints;
}

bool wait_for_keyspace_log(process_cluster& cluster, std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const auto endpoints = keyspace_log_endpoints(cluster);
  bool served = false;
  for (std::size_t n = 1; n <= endpoints.size();) {
    const auto reply = http_client{endpoints[n - 1], timeout}.get("/log?limit=1");
    const bool serves = reply && reply->status == 200;
    served = served || serves;
    if (serves || !cluster.running(n))
      ++n;
    else if (std::chrono::steady_clock::now() > deadline)
      return false;
    else
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
  }
  return served;
}

std::string check_keyspace_log(process_cluster& cluster, const append_history& seen) {
  if (!wait_for_keyspace_log(cluster, std::chrono::seconds{60}))
    return "the keyspace does not serve\nno read succeeds";
  const auto endpoints = keyspace_log_endpoints(cluster);
  // An append that was in flight at the power loss may still take effect, so each node's log is checked
  // by itself.
  for (std::size_t n = 1; n <= endpoints.size(); ++n) {
    http_client client{endpoints[n - 1]};
    auto log = read_log(client, true);
    if (!log)
      return "the keyspace does not serve\nn" + std::to_string(n) + " does not return the log";
    if (const auto wrong = violations(seen, {{n, std::move(*log)}}); !wrong.empty())
      return "the keyspace is wrong\n" + wrong;
  }
  const auto reply = http_client{endpoints.front()}.post("/append_log", append_text("probe", "probe"));
  if (!reply || reply->status != 200)
    return "the keyspace does not serve\n" + (reply ? reply->body : "no response");
  return {};
}

}  // namespace quorate::testing
