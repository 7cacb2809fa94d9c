// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/member_trim.hpp"

#include "runtime/cli/output.hpp"
#include "runtime/cli/reconfiguration.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/shards/surplus_nodes.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

namespace {

constexpr std::string_view index_placeholder = "{i}";

struct trim_survey {
  std::map<std::string, bool> holds_shards;  ///< by node name
  std::vector<keyspace_info> keyspaces;
};

/// Whether the name does not resolve or the port is closed. An endpoint that is silent may still run a node.
bool is_absent_endpoint(const http_client::address& address, std::chrono::milliseconds timeout) {
  const auto result = http_client::connection{address}.send({"GET", "/livez"}, {.connect = timeout});
  const auto* error = std::get_if<http_client::error>(&result);
  return error != nullptr && error->is_absent;
}

/// Reads no credentials, which may not exist before the cluster does.
std::vector<http_client::address> endpoints_for_trim(const invocation& args) {
  if (!args.has("--if-running"))
    return http_client::parse_addresses(args.settings().nodes);
  auto all = http_client::parse_addresses(args.has("--endpoints") ? args.text("--endpoints")
                                                                  : http_client::chosen_endpoints({}));
  const std::chrono::milliseconds timeout{args.number("--timeout")};
  std::erase_if(all, [&](const auto& address) { return is_absent_endpoint(address, timeout); });
  return all;
}

/// Merges the views of all endpoints, because one that lags may not know the newest nodes.
/// The result is empty only with --if-running, if no endpoint runs a node of a cluster.
trim_survey survey_for_trim(const invocation& args) {
  trim_survey survey;
  std::string faults;
  for (const auto& address : endpoints_for_trim(args)) {
    auto settings = args.settings();
    settings.nodes = endpoint_text(address);
    auto node = settings.cluster();
    try {
      const auto view = parse_object(ask(node, {"GET", "/cluster"}).body);
      if (!view.contains("protocol")) {
        if (args.has("--if-running"))
          continue;
        throw std::runtime_error{"it has not joined a cluster"};
      }
      for (const auto* list : {"members", "observers"})
        for (const auto& entry : list_of(view, list))
          survey.holds_shards[text_of(entry, "name")] = entry.value("holds_shards", true);
      if (survey.keyspaces.empty())
        survey.keyspaces = parse_keyspaces(local_keyspaces(node));
    } catch (const std::runtime_error& e) {
      faults.append("; ").append(address.text()).append(": ").append(e.what());
    }
  }
  if (survey.holds_shards.empty() && !(args.has("--if-running") && faults.empty()))
    throw std::runtime_error{"no endpoint lists the cluster's nodes" + faults};
  return survey;
}

/// Returns the nodes to remove, the highest first. Throws if only some of them could be removed.
std::vector<std::string> surplus_nodes(const trim_survey& survey, const std::string& pattern,
                                       std::uint64_t count) {
  if (std::ranges::none_of(survey.holds_shards,
                           [&](const auto& node) { return number_in_name(pattern, node.first).has_value(); }))
    throw refusal(404, "no node's name matches " + pattern + ": see quorate member list");
  trim_request request{.pattern = pattern, .count = count, .holds_shards = survey.holds_shards};
  for (const auto& keyspace : survey.keyspaces)
    if (!keyspace.dropping)
      request.replicas[keyspace.name] = keyspace.replicas;
  auto plan = plan_trim(request);
  if (!plan.obstacle.empty())
    throw std::runtime_error{plan.obstacle};
  return std::move(plan.surplus);
}

}  // namespace

int run_member_trim(const invocation& args) {
  const auto pattern = args.utf8("pattern");
  if (const auto at = pattern.find(index_placeholder);
      at == std::string::npos || at != pattern.rfind(index_placeholder))
    throw std::invalid_argument{"the pattern \"" + pattern + "\" must contain {i} once, as in quorate-{i}"};
  const auto survey = survey_for_trim(args);
  std::vector<std::string> surplus;
  if (survey.holds_shards.empty())
    print_note("no endpoint runs a node of a cluster, so nothing was removed");
  else
    surplus = surplus_nodes(survey, pattern, args.number("count"));
  table rows{{"REMOVED"}};
  for (const auto& name : surplus) {
    auto removal = args;
    removal.values["name"] = {name};
    try {
      static_cast<void>(reconfigure(removal, {"DELETE", "/cluster/nodes/" + percent_encoded(name)}));
    } catch (const std::runtime_error&) {
      print_note("stopped at " + name + ", after removing " + count_text(rows.size() - 1, "node"));
      throw;
    }
    rows.push_back({name});
  }
  print_listing(args.as_json(), nlohmann::json{{"removed", surplus}}.dump(), rows);
  return done;
}

}  // namespace quorate::cli
