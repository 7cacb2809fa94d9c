// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/workflow_runs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

std::string text_or_dash(const nlohmann::json& object, const std::string& name) {
  const auto text = text_of(object, name);
  return text.empty() ? "-" : text;
}

common workflow_settings(const invocation& args) {
  auto settings = args.settings();
  if (!settings.keyspace.empty())
    return settings;
  const auto page = fetch_workflows(settings);
  for (const auto& workflow : list_of(page, "workflows"))
    if (text_of(workflow, "name") == args.text("workflow"))
      settings.keyspace = text_of(workflow, "keyspace");
  return settings;
}

reply ask_workflow(const invocation& args, const common& settings, request what) {
  auto to = settings.cluster();
  what.target = settings.scoped("/workflows/" + args.segment("workflow") + what.target);
  return ask(to, what);
}

std::string run_query(const std::string& key, std::vector<std::pair<std::string, std::string>> more) {
  more.emplace_back("key", key);
  const auto query = parameters(more);
  return key.empty() ? query + (query.empty() ? "?key=" : "&key=") : query;
}

}  // namespace quorate::cli
