// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for workflows.
#include "runtime/cli/cluster_survey.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/keyspace_info.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/cli/workflow_runs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace quorate::cli {

namespace {

nlohmann::json fetch_workflows(const common& settings) {
  auto to = settings.cluster();
  return parse_object(ask(to, {"GET", "/workflows"}).body);
}

/// Without --keyspace, it selects that of the workflow's class. The next request reports an unknown workflow.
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

/// `what.target` follows /workflows/NAME.
reply ask_workflow(const invocation& args, const common& settings, request what) {
  auto to = settings.cluster();
  what.target = settings.scoped("/workflows/" + args.segment("workflow") + what.target);
  return ask(to, what);
}

/// An empty key is valid, but `parameters` would leave it out.
std::string run_query(const std::string& key, std::vector<std::pair<std::string, std::string>> more = {}) {
  more.emplace_back("key", key);
  const auto query = parameters(more);
  return key.empty() ? query + (query.empty() ? "?key=" : "&key=") : query;
}

std::string text_or_dash(const nlohmann::json& object, const std::string& name) {
  const auto text = text_of(object, name);
  return text.empty() ? "-" : text;
}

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
    print_runs(args, fetch_runs(workflow_settings(args), args.segment("workflow"),
                                {{"status", args.text("--status")}, {"prefix", args.text("--prefix")}},
                                args.has("--limit") ? args.number("--limit") : UINT64_MAX));
    return done;
  }
  if (args.has("--status") || args.has("--prefix") || args.has("--limit"))
    throw std::invalid_argument{"--status, --prefix and --limit select runs: name a workflow"};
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

std::string step_outcome_text(const nlohmann::json& step) {
  if (step.value("cancelled", false))
    return "cancelled";
  if (!step.contains("ended_ms"))
    return step.contains("last_failure") ? "open; last failure: " + text_of(step, "last_failure") : "open";
  std::string text;
  for (const auto& outcome : list_of(step, "outcomes")) {
    text.append(text.empty() ? "" : ", ")
        .append(outcome.contains("result") ? outcome["result"].dump() : text_of(outcome, "status"));
    if (outcome.contains("reason"))
      text.append(": ").append(text_of(outcome, "reason"));
  }
  return text.empty() ? "ok" : text;
}

int run_workflow_show(const invocation& args) {
  const auto response =
      ask_workflow(args, workflow_settings(args), {"GET", "/run" + run_query(args.text("key"))});
  if (args.as_json()) {
    print_json(response.body);
    return done;
  }
  const auto run = parse_object(response.body);
  table fields{{"FIELD", "VALUE"}, {"key", text_of(run, "key")}};
  for (const auto* name : {"status", "status_text", "reason", "version", "input", "result", "restarts",
                           "waiting_signals", "waiting_callers", "cancel_requested"})
    if (run.contains(name))
      fields.push_back({name, text_of(run, name)});
  fields.push_back({"started", time_field_text(run, "started_ms")});
  fields.push_back({"ended", time_field_text(run, "ended_ms")});
  print_table(fields);
  table steps{{"STEP", "BEGAN", "WAITED", "OUTCOME"}};
  for (const auto& step : list_of(run, "steps"))
    steps.push_back({text_of(step, "step"), time_field_text(step, "began_ms"), step_wait_text(step),
                     step_outcome_text(step)});
  print("\n");
  print_table(steps);
  return done;
}

reply post_to_workflow(const invocation& args, const std::string& target) {
  const auto body = read_value(args.text("body"));
  // A failed command earlier in a pipeline must not become a message with default fields.
  if (args.text("body") == "-" && body.find_first_not_of(" \t\r\n") == std::string::npos)
    throw std::invalid_argument{"standard input is empty: pass the message as JSON"};
  return ask_workflow(args, workflow_settings(args), {"POST", target, body});
}

int run_workflow_start(const invocation& args) {
  const auto response = post_to_workflow(args, "");
  if (!parse_object(response.body).value("started", true))
    print_note("the key has a run already, which keeps its input");
  print_result(args.as_json(), response, "key");
  return done;
}

int run_workflow_signal(const invocation& args) {
  print_result(args.as_json(), post_to_workflow(args, "/signals/" + args.segment("signal")), "key");
  return done;
}

int run_workflow_result(const invocation& args) {
  constexpr std::uint64_t wait_ms_max = 50'000;
  constexpr std::uint64_t margin_ms = 2'000;
  auto settings = workflow_settings(args);
  // The node must report that the run is pending before this client gives up on it.
  for (auto left_ms = std::exchange(settings.timeout_ms, settings.timeout_ms + margin_ms); left_ms > 0;) {
    const auto wait_ms = std::min(left_ms, wait_ms_max);
    left_ms -= wait_ms;
    const auto query = run_query(args.text("key"), {{"timeout_ms", std::to_string(wait_ms)}});
    const auto response = ask_workflow(args, settings, {.target = "/result" + query, .long_answer = true});
    if (response.status == 202)
      continue;
    const auto end = parse_object(response.body);
    if (args.as_json())
      print_json(response.body);
    if (text_of(end, "status") != "completed")
      throw std::runtime_error{"the run has ended as " + text_of(end, "status") +
                               (end.contains("reason") ? ": " + text_of(end, "reason") : "")};
    if (!args.as_json() && end.contains("result"))
      print_json(end["result"].dump());
    else if (!args.as_json() && end.contains("result_base64"))
      print_note("the result has no JSON form; --json prints its bytes");
    return done;
  }
  throw unanswered{"the run has not ended within --timeout; see `quorate workflow show`"};
}

nlohmann::json send_run_control(const invocation& args, const common& settings, const std::string& key) {
  const auto query =
      run_query(key, {{"reason", args.text("--reason")}, {"resend", args.has("--resend") ? "true" : ""}});
  return parse_object(
      ask_workflow(args, settings, {"POST", "/" + std::string{args.chosen->name} + query}).body);
}

/// Sends the chosen subcommand to one run, or with --all to those that the options select. Prints and returns the runs.
std::vector<nlohmann::json> control_runs(const invocation& args, const std::string& default_statuses) {
  if (args.has("key") == args.has("--all"))
    throw std::invalid_argument{"give either the key of a run or --all"};
  if (args.has("key") && (args.has("--status") || args.has("--prefix")))
    throw std::invalid_argument{"--status and --prefix select runs for --all"};
  // An unset variable of a script must not select every run.
  if (args.has("--status") && args.text("--status").empty())
    throw std::invalid_argument{"--status needs at least one status"};
  const auto settings = workflow_settings(args);
  std::vector<nlohmann::json> runs;
  if (args.has("key")) {
    runs.push_back(send_run_control(args, settings, args.text("key")));
  } else {
    const auto statuses = args.has("--status") ? args.text("--status") : default_statuses;
    for (const auto& listed : fetch_runs(settings, args.segment("workflow"),
                                         {{"status", statuses}, {"prefix", args.text("--prefix")}})) {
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
  if (settings.nodes.find(',') == std::string::npos)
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
  const auto body = text_value("body", "The message as JSON, or - for standard input").required();
  const auto reason = text_value("--reason", "Text that is stored with the run");
  const auto status = text_value("--status", "Only runs with one of these comma-separated statuses")
                          .suggest("running stopped completed failed cancelled terminated");
  const auto prefix = text_value("--prefix", "Only runs whose key begins with this");
  auto& group =
      root.add("workflow", "Start, inspect and control the runs of workflows", "quorate workflow list");
  group.add_data("list", "List the workflows, or the runs of one",
                 "quorate workflow list checkout --status=stopped",
                 {name, status, prefix, number_value("--limit", "Print at most this many runs").between(1)},
                 run_workflow_list);
  group.add_data("show", "Print a run and its steps", "quorate workflow show checkout o1",
                 {name.required(), key.required()}, run_workflow_show);
  group.add_data("start", "Start a run unless its key has one, and print the key",
                 R"(quorate workflow start checkout '{"order":"o1"}')", {name.required(), body},
                 run_workflow_start);
  group.add_data("signal", "Send a signal to a run, and print its key",
                 R"(quorate workflow signal checkout Pay '{"order":"o1"}')",
                 {name.required(), text_value("signal", "Name of the signal's type").required(), body},
                 run_workflow_signal);
  group.add_data("result", "Wait for a run to end, and print its result as JSON",
                 "quorate workflow result checkout o1 --timeout=10m", {name.required(), key.required()},
                 run_workflow_result);
  group.add_data("cancel", "Ask a run to undo its work and end", "quorate workflow cancel checkout o1",
                 {name.required(), key, flag("--all", "Cancel every unfinished run"), status, prefix, reason},
                 run_workflow_end);
  group.add_data("retry", "Continue stopped runs", "quorate workflow retry checkout --all",
                 {name.required(), key, flag("--all", "Retry every stopped run"), status, prefix,
                  flag("--resend", "Also repeat the open questions and tasks, which may take effect twice")},
                 run_workflow_retry);
  group.add_data(
      "terminate", "End a run at once, without undoing its work", "quorate workflow terminate checkout o1",
      {name.required(), key, flag("--all", "Terminate every unfinished run"), status, prefix, reason},
      run_workflow_end);
  group.add_data(
      "erase", "Erase an ended run, so that its key can start again", "quorate workflow erase checkout o1",
      {name.required(), key, flag("--all", "Erase every ended run"), status, prefix}, run_workflow_erase);
  group.add_data(
      "check", "List the unfinished runs that the answering nodes' program cannot replay",
      "quorate workflow check checkout",
      {name.required(), flag("--strict", "Also fail if a recorded step now sends another message")},
      run_workflow_check);
}

}  // namespace quorate::cli
