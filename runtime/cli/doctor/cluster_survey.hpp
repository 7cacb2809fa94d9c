// SPDX-License-Identifier: BSD-3-Clause
// Collects what every node of a cluster reports about itself.
#pragma once

#include "runtime/cli/requests/cluster_requests.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"

#include <nlohmann/json.hpp>

#include <optional>

namespace quorate::cli {

struct node_report {
  http_client::address address;
  std::string expected_name = {};  ///< what other nodes call the node at this address
  bool discovered = false;         ///< not among the endpoints
  std::string error = {};          ///< why `view` is missing
  bool rejected = false;           ///< the node responded, but not to this client
  nlohmann::json view = {};        ///< GET /cluster
  nlohmann::json readiness = {};   ///< the error of GET /readyz, or null
  std::string version = {};
  std::uint64_t quarantines = 0;                        ///< since the node started
  std::optional<std::int64_t> certificate_expiry = {};  ///< in seconds since 1970
  std::vector<keyspace_info> keyspaces = {};
  std::vector<waiting_keyspace_info> waiting_keyspaces = {};
  nlohmann::json keyspace_listing = {};  ///< GET /keyspaces, as this node sees it
  nlohmann::json actors = {};            ///< GET /actors/status; null if the node has no actors
  /// The calls that wait at this node, by pool. Its keys are the pools that the node's metrics name.
  std::map<std::string, std::uint64_t> pool_calls_waiting = {};
  bool loading = false;          ///< the node runs, and is opening its data; it may have no `view` yet
  nlohmann::json programs = {};  ///< GET /programs; null if the node has no group with user code

  [[nodiscard]] bool responded() const { return view.is_object(); }
  /// The node's name, or its address if that is unknown.
  [[nodiscard]] std::string name() const;
};

/// Queries the endpoints in parallel, and then the other nodes whose addresses they report. Returns one
/// report per node, and one per endpoint that does not respond. Throws std::invalid_argument for bad
/// settings.
[[nodiscard]] std::vector<node_report> survey_cluster(const common& c);

}  // namespace quorate::cli
