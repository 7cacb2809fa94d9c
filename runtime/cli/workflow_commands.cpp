// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that list, show and control the runs of workflows.
#include "actors/wording.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/doctor/cluster_survey.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/run_filter_options.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/cli/workflow_runs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace quorate::cli {

namespace {

std::string step_wait_text(const nlohmann::json& step) {
  return step.contains("waited_ms") ? span_text(step.value("waited_ms", std::uint64_t{0}) / 1000) : "-";
}

std::string time_field_text(const nlohmann::json& object, const std::string& name) {
  return object.contains(name) ? time_text(object.value(name, std::int64_t{0}) / 1000) : "-";
}

void print_runs(const invocation& args, const std::vector<nlohmann::json>& runs) {
  table rows{{"KEY", "STATUS", "TEXT", "STARTED", "WAITING", "FOR", "REASON"}};
  for (const auto& run : runs) {
    const auto step = run.value("waiting", nlohmann::json::object());
    rows.push_back({text_of(run, "key"), text_of(run, "status"), text_or_dash(run, "status_text"),
                    time_field_text(run, "started_ms"), text_or_dash(step, "step"), step_wait_text(step),
                    text_or_dash(run, "reason")});
  }
  print_listing(args.as_json(), nlohmann::json{{"runs", runs}}.dump(), rows);
}

int run_workflow_list(const invocation& args) {
  if (args.has("workflow")) {
    auto filter = run_filter_of(args);
    filter.emplace_back("order", args.text("--order"));
    print_runs(args, fetch_runs(workflow_settings(args), args.segment("workflow"), std::move(filter),
                                args.has("--limit") ? args.number("--limit") : UINT64_MAX));
    return done;
  }
  if (!run_filter_of(args).empty() || args.has("--order") || args.has("--limit"))
    throw std::invalid_argument{"these options select runs: name a workflow"};
  const auto page = fetch_workflows(args.settings());
  table rows{{"WORKFLOW", "KEYSPACE", "VERSION", "INPUT", "SIGNALS", "RESULT"}};
  for (const auto& workflow : list_of(page, "workflows"))
    rows.push_back({text_of(workflow, "name"), text_or_dash(workflow, "keyspace"),
                    text_of(workflow, "version"), text_of(workflow, "input"),
                    list_of(workflow, "signals").empty() ? "-" : joined(workflow, "signals"),
                    text_or_dash(workflow, "result")});
  print_listing(args.as_json(), page.dump(), rows);
  return done;
}

int run_workflow_count(const invocation& args) {
  const auto query = parameters(run_filter_of(args));
  const auto response = ask_workflow(args, workflow_settings(args), {"GET", "/count" + query});
  const auto counted = nlohmann::ordered_json::parse(response.body);
  table rows{{"STATUS", "RUNS"}};
  for (const auto& [status, count] : counted.at("statuses").items())
    rows.push_back({status, count.dump()});
  rows.push_back({"all", counted.at("count").dump()});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

std::string open_step_text(const nlohmann::json& step) {
  std::string text = step.value("cancel_requested", false) ? "being cancelled" : "open";
  for (const auto& progress : list_of(step, "progress"))
    text += "; progress: " + text_of(progress, "text");
  return step.contains("last_failure") ? text + "; last failure: " + text_of(step, "last_failure") : text;
}

std::string step_outcome_text(const nlohmann::json& step) {
  if (step.value("cancelled", false))
    return "cancelled";
  if (!step.contains("ended_ms"))
    return open_step_text(step);
  if (step.contains("winner"))
    return "candidate " + std::to_string(step.value("winner", 0) + 1);
  std::string text;
  for (const auto& outcome : list_of(step, "outcomes")) {
    text.append(text.empty() ? "" : ", ")
        .append(outcome.contains("result") ? outcome["result"].dump() : text_of(outcome, "status"));
    if (outcome.contains("reason"))
      text.append(": ").append(text_of(outcome, "reason"));
  }
  return text.empty() ? "ok" : text;
}

std::string step_messages_text(const nlohmann::json& step) {
  std::string text;
  for (const auto& message : list_of(step, "messages"))
    text.append(text.empty() ? "" : ", ")
        .append(message.contains("body") ? message["body"].dump() : text_of(message, "body_base64"))
        .append(message.value("differs", false) ? " (the recorded one differs)" : "");
  return text.empty() ? "-" : text;
}

int run_workflow_show(const invocation& args) {
  const auto response = ask_workflow(
      args, workflow_settings(args),
      {"GET", "/run" + run_query(args.text("key"), {{"details", args.has("--details") ? "true" : ""}})});
  if (args.as_json()) {
    print_json(response.body);
    return done;
  }
  const auto run = parse_object(response.body);
  table fields{{"FIELD", "VALUE"}, {"key", text_of(run, "key")}};
  for (const auto* name :
       {"status", "status_text", "status_value", "attributes", "reason", "problem", "trace", "version",
        "input", "result", "restarts", "waiting_signals", "waiting_callers", "cancel_requested"})
    if (run.contains(name))
      fields.push_back({name, text_of(run, name)});
  fields.push_back({"started", time_field_text(run, "started_ms")});
  fields.push_back({"ended", time_field_text(run, "ended_ms")});
  print_table(fields);
  table steps{{"STEP", "BEGAN", "WAITED", "OUTCOME"}};
  if (args.has("--details"))
    steps.front().emplace_back("MESSAGE");
  for (const auto& step : list_of(run, "steps")) {
    steps.push_back({text_of(step, "step"), time_field_text(step, "began_ms"), step_wait_text(step),
                     step_outcome_text(step)});
    if (args.has("--details"))
      steps.back().push_back(step_messages_text(step));
  }
  print("\n");
  print_table(steps);
  return done;
}

nlohmann::json send_run_control(const invocation& args, const common& settings, const std::string& key) {
  const auto query = run_query(key, {{"reason", args.text("--reason")},
                                     {"resend", args.has("--resend") ? "true" : ""},
                                     {"accept_changes", args.has("--accept-changes") ? "true" : ""}});
  return parse_object(
      ask_workflow(args, settings, {"POST", "/" + std::string{args.chosen->name} + query}).body);
}

/// Sends the chosen subcommand to one run, or with --all to those that the options select. Prints and returns the runs.
std::vector<nlohmann::json> control_runs(const invocation& args, const std::string& default_statuses) {
  if (args.has("key") == args.has("--all"))
    throw std::invalid_argument{"give either the key of a run or --all"};
  auto filter = run_filter_of(args);
  if (args.has("key") && !filter.empty())
    throw std::invalid_argument{"--status, --prefix, --attribute and times select runs for --all"};
  // An unset variable of a script must not select every run.
  if (std::ranges::contains(args.list("--status"), ""))
    throw std::invalid_argument{"--status needs at least one status"};
  if (args.has("--prefix") && args.text("--prefix").empty())
    throw std::invalid_argument{"--prefix is empty; leave it out to select the runs of all keys"};
  const auto settings = workflow_settings(args);
  std::vector<nlohmann::json> runs;
  if (args.has("key")) {
    runs.push_back(send_run_control(args, settings, args.text("key")));
  } else {
    if (!args.has("--status"))
      filter.emplace_back("status", default_statuses);
    for (const auto& listed : fetch_runs(settings, args.segment("workflow"), std::move(filter))) {
      const auto key = text_of(listed, "key");
      try {
        runs.push_back(send_run_control(args, settings, key));
      } catch (const refused& e) {
        // The run may have ended since it was listed.
        if (e.error != "precondition_failed")
          throw;
        print_note("skipped " + quorate::quoted(key) + ": " + e.what());
      }
    }
  }
  if (runs.empty())
    print_note("no run was changed");
  print_runs(args, runs);
  return runs;
}

int run_workflow_end(const invocation& args) {
  control_runs(args, "running,stopped");
  return done;
}

int run_workflow_erase(const invocation& args) {
  control_runs(args, "completed,failed,cancelled,terminated");
  return done;
}

int run_workflow_retry(const invocation& args) {
  const auto stopped = std::ranges::count_if(
      control_runs(args, "stopped"), [](const auto& run) { return text_of(run, "status") == "stopped"; });
  if (stopped > 0)
    print_note(count_text(static_cast<std::uint64_t>(stopped), "run") + " stopped again");
  return stopped > 0 ? failed : done;
}

/// Whether the nodes that may answer run different programs.
bool endpoints_differ_in_program(const common& settings) {
  if (!settings.nodes.contains(','))
    return false;
  std::set<std::string> programs;
  for (const auto& node : survey_cluster(settings))
    if (node.programs.is_object())
      programs.insert(text_of(node.programs, "program"));
  return programs.size() > 1;
}

int run_workflow_check(const invocation& args) {
  const auto runs = fetch_runs(workflow_settings(args), args.segment("workflow"), {{"check", "true"}});
  table rows{{"KEY", "STATUS", "PROBLEM"}};
  std::size_t continuing = 0;
  for (const auto& run : runs) {
    rows.push_back({text_of(run, "key"), text_of(run, "status"), text_of(run, "problem")});
    if (run.value("continues", false))
      ++continuing;
  }
  print_listing(args.as_json(), nlohmann::json{{"runs", runs}}.dump(), rows);
  if (endpoints_differ_in_program(args.settings()))
    print_note("the nodes run different programs, and any may have answered. Name only an upgraded node in "
               "--endpoints.");
  if (continuing > 0)
    print_note(
        count_text(continuing, "run") +
        " would continue although a recorded step now sends another message. If the release inserts or "
        "reorders steps, it needs a new version. --strict fails for such runs.");
  return runs.size() == (args.has("--strict") ? 0 : continuing) ? done : failed;
}

}  // namespace

void add_workflow_commands(command& root) {
  const auto name = text_value("workflow", "Name of the workflow");
  const auto key = text_value("key", "Key of the run");
  const auto reason = text_value("--reason", "Text that is stored with the run");
  auto& group =
      root.add("workflow", "Start, inspect and control the runs of workflows", "quorate workflow list")
          .with_details(
              "These commands use the keyspace of the workflow's class, unless --keyspace names another.");
  add_run_filter(group.add_data(
      "list", "List the workflows, or the runs of one", "quorate workflow list checkout --status=stopped",
      {name,
       text_value("--order", "Order runs by key, or by a time with the latest first")
           .one_of("key started ended"),
       number_value("--limit", "Print at most this many runs").between(1)},
      run_workflow_list));
  add_run_filter(group.add_data("count", "Count runs by their status",
                                "quorate workflow count checkout --started-from=24h", {name.required()},
                                run_workflow_count));
  group.add_data("show", "Print a run and its steps", "quorate workflow show checkout o1",
                 {name.required(), key.required(),
                  flag("--details", "Also print the steps' messages and an exception's text")},
                 run_workflow_show);
  add_workflow_message_commands(group);
  add_run_filter(group.add_data(
      "cancel", "Ask a run to undo its work and end", "quorate workflow cancel checkout o1",
      {name.required(), key, flag("--all", "Cancel every unfinished run"), reason}, run_workflow_end));
  add_run_filter(group.add_data(
      "retry", "Continue stopped runs", "quorate workflow retry checkout --all",
      {name.required(), key, flag("--all", "Retry every stopped run"),
       flag("--resend", "Also repeat the open questions and tasks, which may take effect twice"),
       flag("--accept-changes", "Keep the results of recorded steps that now send other messages")},
      run_workflow_retry));
  add_run_filter(group.add_data(
      "terminate", "End a run at once, without undoing its work", "quorate workflow terminate checkout o1",
      {name.required(), key, flag("--all", "Terminate every unfinished run"), reason}, run_workflow_end));
  add_run_filter(group.add_data(
      "erase", "Erase an ended run, so that its key can start again", "quorate workflow erase checkout o1",
      {name.required(), key, flag("--all", "Erase every ended run")}, run_workflow_erase));
  group.add_data(
      "check", "List the unfinished runs that the answering nodes' program cannot replay",
      "quorate workflow check checkout",
      {name.required(), flag("--strict", "Also fail if a recorded step now sends another message")},
      run_workflow_check);
}

}  // namespace quorate::cli
