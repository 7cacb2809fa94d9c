// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/status_summary.hpp"

#include "runtime/cli/output.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

namespace {

std::string readiness_phrase(endpoints& node) {
  try {
    const auto response = node.ask({"GET", "/readyz", {}, {}, false, repetition::no_retry});
    return response.status == 200 ? "is healthy."
                                  : "is not healthy: " + std::string{refused{response}.what()};
  } catch (const unreachable& e) {
    return "did not answer the health check: " + std::string{e.what()};
  }
}

}  // namespace

std::string health_summary(endpoints node, const nlohmann::json& view,
                           const std::vector<keyspace_info>& keyspaces) {
  auto text = escaped("Node " + text_of(view, "node") + " " + readiness_phrase(node)) + "\n";
  const auto& members = list_of(view, "members");
  const auto reachable = std::count_if(members.begin(), members.end(), [](const nlohmann::json& one) {
    return one.value("reachable", false);
  });
  if (!members.empty())
    text += "It reaches " + std::to_string(reachable) + " of " + count_text(members.size(), "voting member") +
            ". To check the whole cluster, run quorate doctor.\n";
  for (const auto& keyspace : keyspaces)
    if (!std::ranges::all_of(keyspace.shards, &shard_info::available))
      text += "The keyspace " + escaped(keyspace.name) + " has unavailable shards.\n";
  return text;
}

std::string safe_to_stop_explanation(const nlohmann::json& view) {
  if (view.value("safe_to_stop", true))
    return {};
  const auto name = escaped(text_of(view, "node"));
  const auto replicas = list_of(view, "shards").size();
  const auto start = "\nsafe_to_stop is false because " + name;
  if (replicas == 0)
    return start + " is joining, or a change of members is unfinished. Keep it running.\n";
  return start + " holds " + count_text(replicas, "shard replica") +
         ".\nBefore you stop it for good, move its data away with quorate member remove " + name +
         ".\nA restart needs no removal; quorate doctor warns if a shard would lose its majority.\n";
}

}  // namespace quorate::cli
