// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/requests/workflow_lists.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

std::string workflow_arguments(const common& settings, const std::string& workflow) {
  return workflow + (settings.keyspace.empty() ? "" : " --keyspace=" + settings.keyspace);
}

nlohmann::json fetch_workflows(const common& settings) {
  auto to = settings.cluster();
  return parse_object(ask(to, {"GET", "/workflows"}).body);
}

std::vector<nlohmann::json> fetch_runs(const common& settings, const std::string& workflow,
                                       std::vector<std::pair<std::string, std::string>> filter,
                                       std::uint64_t limit) {
  return fetch_workflow_list(settings, workflow, "runs", std::move(filter), limit);
}

std::vector<nlohmann::json> fetch_workflow_list(const common& settings, const std::string& workflow,
                                                const std::string& list,
                                                std::vector<std::pair<std::string, std::string>> filter,
                                                std::uint64_t limit) {
  auto to = settings.cluster();
  std::vector<nlohmann::json> entries;
  filter.emplace_back("limit", std::to_string(std::min(limit, runs_per_page_max)));
  auto& from = filter.emplace_back("from", "").second;
  for (;;) {
    const auto target = settings.scoped("/workflows/" + workflow + "/" + list + parameters(filter));
    const auto page = parse_object(ask(to, {"GET", target}).body);
    for (const auto& entry : list_of(page, list))
      if (entries.size() < limit)
        entries.push_back(entry);
    if (entries.size() == limit || !page.contains("next") || !page["next"].is_string())
      return entries;
    from = text_of(page, "next");
  }
}

std::vector<std::string> keyspaces_of_workflow(const nlohmann::json& workflow,
                                               const nlohmann::json& listing) {
  const auto is_bound = workflow.contains("keyspace");
  const auto own = text_of(workflow, "keyspace");
  std::vector<std::string> names;
  if (own.empty())
    names.emplace_back();
  for (const auto& keyspace : list_of(listing, "keyspaces"))
    if (is_bound ? text_of(keyspace, "name") == own : text_of(keyspace, "machine") == "services")
      names.push_back(text_of(keyspace, "name"));
  return names;
}

std::vector<nlohmann::json> fetch_queues(const common& settings, const std::string& workflow) {
  return fetch_workflow_list(settings, workflow, "queues", {}, UINT64_MAX);
}

bool is_queue_paused(const nlohmann::json& queue) {
  return queue.at("limits").at("concurrency") == 0;
}

}  // namespace quorate::cli
