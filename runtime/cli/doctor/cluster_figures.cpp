// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/cluster_figures.hpp"

#include "runtime/cli/doctor/diagnosis.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Returns one replica's entry for each group in the reports' `page`.
json distinct_groups(const std::vector<node_report>& reports, json node_report::*page) {
  struct choice {
    int rank = -1;
    json entry;
  };
  std::map<std::pair<std::string, std::uint64_t>, choice> groups;
  for (const auto& report : reports)
    for (const auto& group : list_of(report.*page, "groups")) {
      // Only one replica may know of such a fault, and a node that is not ready may have old figures.
      const auto has_own_fault = group.contains("slow_call") || group.contains("failed_sample");
      const auto rank = (has_own_fault ? 2 : 0) + (report.readiness.is_null() ? 1 : 0);
      auto& chosen = groups[{text_of(group, "keyspace"), group.value("shard", std::uint64_t{0})}];
      if (rank > chosen.rank) {
        chosen = {rank, group};
        chosen.entry["node"] = report.name();
      }
    }
  auto list = json::array();
  for (auto& [place, chosen] : groups)
    list.push_back(std::move(chosen.entry));
  return list;
}

json joined_page(const std::vector<node_report>& reports, json node_report::*page) {
  const auto& own = reports.front().*page;
  auto out = own.contains("groups") ? own : json::object();
  out["groups"] = distinct_groups(reports, page);
  auto silent = silent_nodes(reports);
  for (const auto& report : reports)
    if (report.responded() && (report.*page).contains("error"))
      silent.push_back(report.name());
  out["silent_nodes"] = std::move(silent);
  return out;
}

}  // namespace

json joined_actor_status(const std::vector<node_report>& reports) {
  auto out = joined_page(reports, &node_report::actors);
  out.emplace("actors", json::array());
  return out;
}

json joined_programs(const std::vector<node_report>& reports) {
  auto out = joined_page(reports, &node_report::programs);
  out.emplace("program", "");
  for (const auto* name : {"queries", "slow_queries"}) {
    auto& queries = out[name] = json::array();
    for (const auto& report : reports)
      for (const auto& query : list_of(report.programs, name))
        queries.emplace_back(query)["node"] = report.name();
  }
  return out;
}

std::vector<std::string> silent_nodes(const std::vector<node_report>& reports) {
  std::set<std::string> names;
  if (const auto* reference = reference_report(reports))
    for (const auto* list : {"members", "observers"})
      for (const auto& node : list_of(reference->view, list))
        names.insert(text_of(node, "name"));
  for (const auto& report : reports)
    if (report.responded())
      names.erase(report.name());
  return {names.begin(), names.end()};
}

json count_troubles(const std::vector<node_report>& reports, std::chrono::milliseconds lag_max) {
  std::uint64_t stopped_runs = 0;
  std::uint64_t overdue_tasks = 0;
  std::uint64_t dead_letters = 0;
  std::set<std::tuple<std::string, std::string, std::string>> late_consumers;
  for (const auto& group : distinct_groups(reports, &node_report::actors)) {
    dead_letters += group.value("dead_letters", std::uint64_t{0});
    for (const auto& workflow : list_of(group, "workflows")) {
      stopped_runs += workflow.value("stopped_runs", std::uint64_t{0});
      for (const auto& tasks : list_of(workflow, "tasks"))
        overdue_tasks += tasks.value("overdue", std::uint64_t{0});
    }
    for (const auto& consumer : list_of(group, "consumers"))
      if (consumer.value("lag_ms", std::int64_t{0}) > lag_max.count() ||
          consumer.value("blocks_publishing", false))
        late_consumers.emplace(text_of(group, "keyspace"), text_of(consumer, "actor"),
                               text_of(consumer, "name"));
  }
  std::size_t suspensions = 0;
  for (const auto& group : distinct_groups(reports, &node_report::programs))
    suspensions += list_of(group, "suspensions").size() + list_of(group, "crashes").size();
  for (const auto& report : reports)
    suspensions += list_of(report.programs, "queries").size();
  return {{"stopped_runs", stopped_runs},
          {"overdue_tasks", overdue_tasks},
          {"dead_letters", dead_letters},
          {"suspensions", suspensions},
          {"late_consumers", late_consumers.size()}};
}

}  // namespace quorate::cli
