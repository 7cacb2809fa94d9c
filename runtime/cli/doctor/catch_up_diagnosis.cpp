// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/catch_up_diagnosis.hpp"

#include "runtime/cli/requests/cluster_requests.hpp"

namespace quorate::cli {

namespace {

/// `what` is empty for group 0, and otherwise names the shard.
finding snapshot_finding(const std::string& node, const std::string& what, const std::string& source,
                         const nlohmann::json& snapshot) {
  if (const auto obstacle = text_of(snapshot, "obstacle"); !obstacle.empty())
    return {"catch_up_space", node, node + " cannot catch up" + what + ": " + obstacle,
            "It tries again every few seconds, and continues by itself once there is room."};
  const auto restarts = snapshot.value("restarts", std::uint64_t{0});
  const auto dropped = snapshot.value("state_dropped", false);
  auto message = node + " is receiving a snapshot" + what + (source.empty() ? "" : " from " + source) + ": " +
                 text_of(snapshot, "progress");
  if (dropped)
    message += "; it has dropped its outdated state to make room, and serves no clients meanwhile";
  if (restarts > 1)
    return {"catch_up", node, message + "; the transfer has restarted " + std::to_string(restarts) + " times",
            "Look for peers that restart, an unstable network, or too little disk space to keep the log."};
  return {"catch_up", node, message, "Wait for it, and keep the other nodes running.", !dropped};
}

std::string shard_phrase(const nlohmann::json& shard) {
  return " for shard " + std::to_string(shard.value("shard", 0U)) + " of " + text_of(shard, "keyspace");
}

/// `log` describes group 0 or a shard.
void diagnose_execution(const std::string& node, const nlohmann::json& log, std::vector<finding>& findings) {
  // Refusals keep the queue near its limit of 2 s, and often below it.
  if (const auto delay_ms = log.value("queue_delay_ms", 0U);
      delay_ms >= 1'000 && text_of(log, "pace") == "current") {
    findings.push_back({"overload", node,
                        node + " is overloaded: commands" +
                            (log.contains("keyspace") ? shard_phrase(log) : "") + " wait " +
                            std::to_string(delay_ms) + " ms for execution",
                        "Send fewer or cheaper writes, or give all members faster disks or more CPU."});
    findings.back().keyspace = text_of(log, "keyspace");
  }
  const auto seconds = log.value("stalled_s", std::uint64_t{0});
  if (seconds == 0)
    return;
  findings.push_back({"execution", node,
                      node + " has been executing one batch" +
                          (log.contains("keyspace") ? shard_phrase(log) : "") + " for " +
                          std::to_string(seconds) + " s",
                      "If all replicas report this, a handler is slow or does not return. Otherwise check "
                      "the node's disk."});
  findings.back().keyspace = text_of(log, "keyspace");
}

}  // namespace

void diagnose_catch_up(const std::vector<const node_report*>& nodes, std::vector<finding>& findings) {
  for (const auto* node : nodes) {
    const auto name = node->name();
    diagnose_execution(name, node->view.value("log", nlohmann::json::object()), findings);
    for (const auto& shard : list_of(node->view, "shards"))
      diagnose_execution(name, shard, findings);
    const auto add = [&](const std::string& keyspace, const std::string& what, const std::string& source,
                         const nlohmann::json& snapshot) {
      if (snapshot.value("state_dropped", false))
        std::erase_if(findings, [&](const finding& f) {
          return f.check == "diverged" && f.node == name && f.keyspace == keyspace && !f.is_warning;
        });
      findings.push_back(snapshot_finding(name, what, source, snapshot));
      findings.back().keyspace = keyspace;
    };
    if (const auto own = node->view.value("catching_up", nlohmann::json::object()); own.contains("snapshot"))
      add("", "", text_of(own, "from"), own["snapshot"]);
    for (const auto& shard : list_of(node->view, "shards"))
      if (const auto keyspace = text_of(shard, "keyspace"); shard.contains("snapshot"))
        add(keyspace, shard_phrase(shard), text_of(shard, "copying_from"), shard["snapshot"]);
  }
}

}  // namespace quorate::cli
