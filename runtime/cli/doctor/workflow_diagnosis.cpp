// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/workflow_diagnosis.hpp"

#include "runtime/cli/doctor/queue_diagnosis.hpp"
#include "runtime/cli/requests/exit_code.hpp"
#include "runtime/cli/requests/workflow_lists.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace quorate::cli {

namespace {

constexpr std::size_t diagnosed_runs_max = 10;  ///< for each workflow and keyspace
/// From this feature level on, runs with tasks are indexed, and so every node knows the parameter task_waited_ms.
constexpr std::uint32_t task_index_level = 9;
constexpr std::uint32_t queued_tasks_level = 10;

void check_stopped_runs(const common& settings, const std::string& workflow, std::vector<finding>& findings) {
  const auto runs = fetch_runs(settings, workflow, {{"status", "stopped"}}, diagnosed_runs_max + 1);
  const auto arguments = workflow_arguments(settings, workflow);
  for (std::size_t i = 0; i < runs.size(); ++i) {
    const auto is_named = i < diagnosed_runs_max;
    findings.push_back({"workflow_stopped",
                        "",
                        is_named ? "the run \"" + text_of(runs[i], "key") + "\" of the workflow " + workflow +
                                       " has stopped: " + text_of(runs[i], "reason")
                                 : "further runs of the workflow " + workflow + " have stopped",
                        is_named ? "Correct the cause, then run quorate workflow retry " + arguments +
                                       " with the key or --all. quorate workflow terminate gives the run up."
                                 : "List them with quorate workflow list " + arguments + " --status=stopped.",
                        false,
                        settings.keyspace,
                        {{"workflow", workflow}}});
    if (is_named && runs[i].contains("key"))
      findings.back().subject["key"] = text_of(runs[i], "key");
  }
}

/// What the nodes' figures say about the tasks of one workflow in one keyspace.
struct task_figures {
  std::set<std::string> slow_types;               ///< a consumer of these lags by half the allowed delay
  std::map<std::string, std::int64_t> waited_ms;  ///< the longest wait, by type
};

task_figures figures_of_tasks(const std::vector<node_report>& reports, const std::string& keyspace,
                              const std::string& workflow, std::chrono::milliseconds delay_max) {
  task_figures figures;
  const auto add_group = [&](const nlohmann::json& group) {
    for (const auto& consumer : list_of(group, "consumers"))
      if (text_of(consumer, "actor") == workflow &&
          consumer.value("lag_ms", std::int64_t{0}) >= delay_max.count() / 2)
        for (const auto& type : list_of(consumer, "types"))
          figures.slow_types.insert(type.get<std::string>());
    for (const auto& entry : list_of(group, "workflows"))
      if (text_of(entry, "name") == workflow)
        for (const auto& tasks : list_of(entry, "tasks")) {
          auto& longest = figures.waited_ms[text_of(tasks, "type")];
          longest = std::max(longest, tasks.value("waited_ms", std::int64_t{0}));
        }
  };
  for (const auto& report : reports)
    for (const auto& group : list_of(report.actors, "groups"))
      if (text_of(group, "keyspace") == keyspace)
        add_group(group);
  return figures;
}

/// A consumer that is going to get a task lags by at least the task's age. So the types that have a slow consumer are left
/// to the check of consumers.
void check_unserved_tasks(const common& settings, const std::string& workflow, const task_figures& figures,
                          std::chrono::milliseconds delay_max, std::vector<finding>& findings) {
  const auto waited_ms_min = std::max<std::int64_t>(delay_max.count(), 1);
  std::set<std::string> named;
  const auto add = [&](const std::string& type, const std::string& run, std::int64_t waited_ms,
                       const std::string& step) {
    if (figures.slow_types.contains(type) || named.size() == diagnosed_runs_max || !named.insert(type).second)
      return;
    findings.push_back(
        {"workflow_tasks",
         "",
         run + " of the workflow " + workflow + " has waited for " +
             span_text(static_cast<std::uint64_t>(waited_ms) / 1000) + " in " + step +
             ", and no worker is going to get that task",
         "Start a worker for this type. If one runs, it has missed the task: run quorate workflow retry " +
             workflow_arguments(settings, workflow) + " --resend with the key.",
         true,
         settings.keyspace,
         {{"workflow", workflow}}});
  };
  const auto runs =
      fetch_runs(settings, workflow, {{"task_waited_ms", std::to_string(waited_ms_min)}}, runs_per_page_max);
  for (const auto& run : runs) {
    const auto step = run.value("waiting", nlohmann::json::object());
    add(text_of(step, "task_type"), "the run \"" + text_of(run, "key") + "\"",
        step.value("waited_ms", std::int64_t{0}), text_of(step, "step"));
  }
  // The list has only the first runs, and the oldest task of each. If it is empty, the figures are out of date.
  for (const auto& [type, waited_ms] : figures.waited_ms)
    if (!runs.empty() && waited_ms >= waited_ms_min)
      add(type, "a run", waited_ms, "perform " + type);
}

/// Adds to the workflow's own keyspaces those in which a node counts its runs or queues, such as a restored copy.
std::set<std::string> keyspaces_with_runs(const nlohmann::json& workflow, const nlohmann::json& listing,
                                          const std::vector<node_report>& reports) {
  const auto own = keyspaces_of_workflow(workflow, listing);
  std::set<std::string> names{own.begin(), own.end()};
  for (const auto& report : reports)
    for (const auto& group : list_of(report.actors, "groups"))
      for (const auto& [list, field] : {std::pair{"workflows", "name"}, {"queues", "workflow"}})
        for (const auto& counted : list_of(group, list))
          if (text_of(counted, field) == text_of(workflow, "name"))
            names.insert(text_of(group, "keyspace"));
  return names;
}

}  // namespace

std::vector<finding> diagnose_workflows(common settings, const std::vector<node_report>& reports,
                                        std::chrono::milliseconds delay_max) {
  const auto source = std::ranges::find_if(reports, [](const node_report& report) {
    return report.responded() && report.view.value("majority", false) && !report.actors.is_null();
  });
  if (source == reports.end())
    return {};
  auto findings = diagnose_outdated_workers(reports);
  const auto check = [&](const std::string& subject, const auto& request) {
    try {
      request();
    } catch (const std::runtime_error& e) {
      // Below the feature level of workflows there are no runs, and a keyspace may just have been dropped.
      const auto* refusal = dynamic_cast<const refused*>(&e);
      if (refusal == nullptr || (refusal->code != not_found && refusal->error != "not_spoken"))
        findings.push_back({"unchecked", "", "the runs of " + subject + " were not checked: " + e.what(),
                            "Run quorate doctor again, as a user who may read them.", true});
    }
  };
  settings.nodes = endpoint_text(source->address);
  auto to = settings.cluster();
  auto page = nlohmann::json::object();
  check("workflows", [&] { page = parse_object(ask(to, {"GET", "/workflows"}).body); });
  for (const auto& workflow : list_of(page, "workflows"))
    for (const auto& keyspace : keyspaces_with_runs(workflow, source->keyspace_listing, reports)) {
      settings.keyspace = keyspace;
      const auto name = text_of(workflow, "name");
      check("the workflow " + name, [&] {
        check_stopped_runs(settings, name, findings);
        if (const auto level = source->view.value("level", 0U); level >= queued_tasks_level)
          check_queues(settings, name, reports, delay_max, findings);
        else if (level >= task_index_level)
          check_unserved_tasks(settings, name, figures_of_tasks(reports, keyspace, name, delay_max),
                               delay_max, findings);
      });
    }
  return findings;
}

}  // namespace quorate::cli
