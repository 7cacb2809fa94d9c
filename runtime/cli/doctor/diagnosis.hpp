// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor`.
#pragma once

#include "runtime/cli/doctor/cluster_survey.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <map>
#include <set>

namespace quorate::cli {

struct finding {
  std::string check;  ///< a stable name, for programs
  std::string node;   ///< empty: the whole cluster
  std::string message;
  std::string remedy;
  bool is_warning = false;    ///< does not affect the exit code
  std::string keyspace = {};  ///< empty: the finding is not about one
  /// The names of its "workflow", "key", "queue", "actor", "consumer" or "pool".
  std::map<std::string, std::string> subject = {};
};

struct diagnosis_limits {
  std::uint64_t lag_batches = 0;              ///< UINT64_MAX: no limit
  std::int64_t certificates_valid_until = 0;  ///< in seconds since 1970
  bool is_run_by_node = false;                ///< so the remedies cannot name the flags of a client
};

/// Returns the report with the most current view, or null if no node has joined a cluster.
[[nodiscard]] const node_report* reference_report(const std::vector<node_report>& reports);

/// Whether a response to GET /cluster is from a node in etcd mode. Nodes that do not state their mode are
/// recognized by the ports and the default cluster name of that mode.
[[nodiscard]] bool is_etcd_mode(const nlohmann::json& view);

/// Returns the problems that the reports show. Outside keyspaces, there is at most one per check and node.
[[nodiscard]] std::vector<finding> diagnose(const std::vector<node_report>& reports,
                                            const diagnosis_limits& limits);

/// Returns the reconfigurations in progress, each with its current step. `with_copying`: also those that wait
/// only for shards to be copied.
[[nodiscard]] std::set<std::string> pending_changes(const std::vector<node_report>& reports,
                                                    bool with_copying = true);

/// The remedy for anything that only lacks these nodes, which are loading their data.
[[nodiscard]] std::string wait_for_loading(const std::vector<std::string>& nodes);

/// "expires on …" or "expired on …".
[[nodiscard]] std::string expiry_text(std::int64_t expiry);

}  // namespace quorate::cli
