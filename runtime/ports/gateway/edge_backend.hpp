// SPDX-License-Identifier: BSD-3-Clause
// The node as the HTTP gateway and its handlers see it.
#pragma once

#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/gateway/web_file.hpp"

#include <memory>
#include <optional>
#include <string_view>

namespace quorate {

class survey_backend;

/// A node's three interfaces, which must outlive it. They are null only in `backend_of_keyspace`.
struct edge_backend {
  data_backend* data = nullptr;
  admin_backend* admin = nullptr;
  monitor_backend* monitor = nullptr;
  /// Whether commands and queries begin with a service ID, in the cluster's state machine or in that of a keyspace.
  bool services = data != nullptr && data->has_services();
  /// Returns a file of the console by its name; "" is its page. Null if the node serves no console.
  std::optional<web_file> (*console_file)(std::string_view name) = nullptr;
  survey_backend* surveys = nullptr;  ///< null until the node has a cluster

  /// Returns a view of the service's local state, which may be stale; null while the node is unhealthy.
  [[nodiscard]] std::shared_ptr<const store_view> state(service_id service) const {
    return data->state(service);
  }
};

}  // namespace quorate
