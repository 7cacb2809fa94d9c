// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a gateway reports its traffic and reads a node's status.
#pragma once

#include "runtime/messages/health_check.hpp"
#include "runtime/messages/request_report.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/ports/gateway/cluster_status.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Status, metrics and traces. No function blocks. `metrics`, `console` and `sample` are only for the HTTP
/// gateway's thread; the others are thread-safe.
class monitor_backend {
public:
  virtual ~monitor_backend() = default;

  /// Returns the JSON object of GET /cluster.
  [[nodiscard]] virtual std::string cluster() const = 0;
  [[nodiscard]] virtual cluster_status status_of_cluster() const { return {}; }
  /// The same with every change that the node has executed, for which it reads the state.
  [[nodiscard]] virtual cluster_status executed_status() const { return status_of_cluster(); }
  /// Returns the IDs of the cluster and of its lineage, with a dash between them. Empty while the node has no cluster.
  [[nodiscard]] virtual std::string cluster_identity() const { return {}; }
  /// Returns the size of the node's state on disk.
  [[nodiscard]] virtual std::uint64_t state_bytes() const { return 0; }
  /// Returns the liveness checks if `alive` is set, and otherwise the readiness checks.
  [[nodiscard]] virtual std::vector<health_check> checks(bool alive) const = 0;
  /// Whether the node has been ready since its start. It stays true when the node loses its majority.
  [[nodiscard]] virtual bool has_been_ready() const { return true; }
  /// Returns the check that GET /readyz?shards adds to the readiness checks.
  [[nodiscard]] virtual health_check shard_check() const { return {"shards"}; }
  /// Returns its second check; nothing if the node runs no pool.
  [[nodiscard]] virtual std::optional<health_check> pool_check() const { return std::nullopt; }
  /// Returns its third check, of a new release's samples. With `awaits_samples`, it fails until there has been time for some.
  [[nodiscard]] virtual std::optional<health_check> release_check(bool /*awaits_samples*/) const {
    return std::nullopt;
  }
  /// Returns the metrics in Prometheus' text format.
  [[nodiscard]] virtual std::string metrics() const = 0;
  /// Like `metrics`, but the figures of the HTTP port are those of the last `sample`, and etcd's series are added.
  [[nodiscard]] virtual std::string sampled_metrics() const { return {}; }
  /// Returns the JSON object of GET /actors/status.
  [[nodiscard]] virtual std::string actor_status() const { return R"({"actors":[],"groups":[]})"; }
  /// Returns the JSON object of GET /programs.
  [[nodiscard]] virtual std::string programs(bool /*with_keys*/) const {
    return R"({"groups":[],"queries":[]})";
  }
  /// Returns this node's spans of a trace as a JSON object; nothing if it has none.
  [[nodiscard]] virtual std::optional<std::string> trace(const std::string& id) const = 0;
  /// Returns the console's state as a JSON object, with the events after sequence number `since`.
  [[nodiscard]] virtual std::string console(std::uint64_t since) const = 0;

  /// Logs a problem that the gateway cannot report to a client.
  virtual void warn(const std::string& line) = 0;
  /// Called about once a second.
  virtual void sample(const http_traffic& traffic) = 0;
  /// Called for each slow or traced request.
  virtual void report(const request_report& request) = 0;
};

}  // namespace quorate
