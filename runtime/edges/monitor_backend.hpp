// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a gateway reports its traffic and reads a node's status.
#pragma once

#include "runtime/messages/health_check.hpp"
#include "runtime/messages/request_report.hpp"
#include "runtime/messages/traffic_counts.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Status, metrics and traces. Call it only on the HTTP gateway's thread. No function blocks.
class monitor_backend {
public:
  virtual ~monitor_backend() = default;

  /// Returns the JSON object of GET /cluster.
  [[nodiscard]] virtual std::string cluster() const = 0;
  /// Returns the liveness checks if `alive` is set, and otherwise the readiness checks.
  [[nodiscard]] virtual std::vector<health_check> checks(bool alive) const = 0;
  /// Returns the metrics in Prometheus' text format.
  [[nodiscard]] virtual std::string metrics() const = 0;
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
