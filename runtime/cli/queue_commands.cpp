// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that list and show task queues, and set their limits.
#include "actors/wording.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/cli/workflow_runs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Each has the field in `limits` whose name is that of the option, with underscores.
constexpr std::array queue_limit_options{"concurrency", "rate", "group-concurrency", "group-rate",
                                         "waiting-max"};

std::string limit_field(std::string option) {
  std::ranges::replace(option, '-', '_');
  return option;
}

std::string limit_text(const json& owner, const std::string& option) {
  const auto& set = owner.at("limits");
  return set.at(limit_field(option)).is_null() ? "none" : text_of(set, limit_field(option));
}

std::string queue_age_text(const json& object, const std::string& field) {
  return span_text(object.value(field, std::uint64_t{0}) / 1000);
}

std::string oldest_task_text(const json& queue) {
  return queue.at("waiting") == 0 ? "-" : queue_age_text(queue, "oldest_ms");
}

std::string queue_state_text(const json& queue) {
  return queue.value("full", false) ? "full" : is_queue_paused(queue) ? "paused" : "open";
}

/// Such as "concurrency=8 group-rate=10/s". The size limit, which each queue has, is left out.
std::string queue_limits_text(const json& queue) {
  std::string text;
  for (const std::string option : queue_limit_options)
    if (const auto value = limit_text(queue, option);
        value != "none" && (option != "waiting-max" || queue.value("full", false)))
      text.append(text.empty() ? "" : " ").append(option).append("=").append(value);
  return text.empty() ? "-" : text;
}

/// Returns each workflow whose queues `quorate queue list` covers, with the settings for each of its keyspaces.
std::vector<std::pair<std::string, common>> listed_workflows(const invocation& args) {
  if (args.has("workflow"))
    return {{args.segment("workflow"), workflow_settings(args)}};
  const auto settings = args.settings();
  const auto page = fetch_workflows(settings);
  // A user who may not list the keyspaces still gets the one that a workflow names.
  const auto response = settings.cluster().ask({"GET", "/keyspaces"});
  const auto listing = response.status == 200 ? parse_object(response.body) : json{};
  std::vector<std::pair<std::string, common>> found;
  for (const auto& workflow : list_of(page, "workflows")) {
    const auto own = workflow.contains("keyspace") || !args.has("--keyspace") ? text_of(workflow, "keyspace")
                                                                              : settings.keyspace;
    for (const auto& keyspace :
         listing.is_null() ? std::vector{own} : keyspaces_of_workflow(workflow, listing))
      if (!args.has("--keyspace") || keyspace == settings.keyspace)
        found.emplace_back(text_of(workflow, "name"), settings).second.keyspace = keyspace;
  }
  return found;
}

int run_queue_list(const invocation& args) {
  auto queues = json::array();
  table rows{{"WORKFLOW", "KEYSPACE", "QUEUE", "STATE", "WAITING", "RUNNING", "OLDEST", "WORKERS", "LIMITS"}};
  for (const auto& [workflow, settings] : listed_workflows(args))
    for (auto& queue : fetch_queues(settings, workflow)) {
      rows.push_back({workflow, settings.keyspace.empty() ? "-" : settings.keyspace, text_of(queue, "name"),
                      queue_state_text(queue), text_of(queue, "waiting"), text_of(queue, "running"),
                      oldest_task_text(queue), text_of(queue, "workers"), queue_limits_text(queue)});
      queue["workflow"] = workflow;
      queue["keyspace"] = settings.keyspace;
      queues.push_back(std::move(queue));
    }
  print_listing(args.as_json(), json{{"queues", queues}}.dump(), rows);
  return done;
}

void print_queue_section(const table& rows) {
  if (rows.size() == 1)
    return;
  print("\n");
  print_table(rows);
}

void print_queue_tables(const json& page) {
  const auto& queue = page.at("queue");
  table fields{{"FIELD", "VALUE"}, {"queue", text_of(queue, "name")}, {"state", queue_state_text(queue)}};
  for (const auto* name : {"waiting", "running", "workers", "idle_workers", "groups"})
    fields.push_back({name, text_of(queue, name)});
  fields.push_back({"oldest", oldest_task_text(queue)});
  fields.push_back({"size", size_text(queue.value("bytes", std::uint64_t{0}))});
  for (const auto* option : queue_limit_options)
    fields.push_back({option, limit_text(queue, option)});
  print_table(fields);
  table workers{{"WORKER", "NAME", "TYPE", "RUNNING", "FREE", "SILENT"}};
  for (const auto& worker : list_of(page, "workers"))
    workers.push_back({text_of(worker, "id"), text_or_dash(worker, "name"), text_of(worker, "type"),
                       text_of(worker, "running"), text_of(worker, "free_slots"),
                       queue_age_text(worker, "silent_ms")});
  print_queue_section(workers);
  table groups{{"GROUP", "WAITING", "RUNNING", "OWN CONCURRENCY", "OWN RATE"}};
  for (const auto& group : list_of(page, "groups"))
    groups.push_back({text_or_dash(group, "name"), text_of(group, "waiting"), text_of(group, "running"),
                      limit_text(group, "concurrency"), limit_text(group, "rate")});
  print_queue_section(groups);
  table tasks{{"TASK", "RUN", "TYPE", "ATTEMPT", "PRIORITY", "GROUP", "WAITED"}};
  for (const auto& task : list_of(page, "oldest"))
    tasks.push_back({text_of(task, "id"), text_of(task, "key"), text_of(task, "type"),
                     text_of(task, "attempt"), text_of(task, "priority"), text_or_dash(task, "group"),
                     queue_age_text(task, "waited_ms")});
  print_queue_section(tasks);
}

/// Prints the response of GET or PATCH, and returns it.
json print_queue(const invocation& args, const reply& response) {
  auto page = parse_object(response.body);
  if (args.as_json())
    print_json(response.body);
  else
    print_queue_tables(page);
  // A queue needs no set-up, so any name is valid.
  if (const auto& queue = page.at("queue");
      !queue.value("is_task_type", true) && list_of(queue, "types").empty())
    print_note("no task type is called " + quorate::quoted(text_of(queue, "name")) +
               ", and no task or worker uses that queue now; check the name");
  return page;
}

std::string queue_target(const invocation& args, const std::string& limit = {}) {
  if (args.text("queue").empty())
    throw std::invalid_argument{"the name of the queue is empty"};
  return "/queue" +
         parameters({{"queue", args.text("queue")}, {"group", args.text("--group")}, {"limit", limit}});
}

int run_queue_show(const invocation& args) {
  const auto target = queue_target(args, args.text("--limit"));
  const auto page = print_queue(args, ask_workflow(args, workflow_settings(args), {"GET", target}));
  if (!args.as_json() && page.at("next").is_string())
    print_note("the queue has further groups; --limit shows up to 1000");
  return done;
}

/// The node checks a rate.
json limit_value(const std::string& option, const std::string& text) {
  if (text == "none")
    return nullptr;
  if (option.ends_with("rate"))
    return text;
  const auto number = option == "--waiting-max" ? number_value(option, {}).between(1, INT64_MAX)
                                                : number_value(option, {}).between(0, UINT32_MAX);
  try {
    return std::stoull(number.checked(text));
  } catch (const std::invalid_argument& e) {
    throw std::invalid_argument{std::string{e.what()} + "; none removes the limit"};
  }
}

int run_queue_set(const invocation& args) {
  auto change = json::object();
  for (const std::string name : queue_limit_options)
    if (const auto option = "--" + name; args.has(option))
      change[limit_field(name)] = limit_value(option, args.utf8(option));
  if (change.empty())
    throw std::invalid_argument{"give at least one limit, such as --concurrency=8 or --rate=none"};
  if (args.has("--group") &&
      (args.has("--group-concurrency") || args.has("--group-rate") || args.has("--waiting-max")))
    throw std::invalid_argument{"with --group, only --concurrency and --rate apply"};
  // The tasks without a group form one, but `parameters` leaves out an empty name.
  const auto target =
      queue_target(args) + (args.has("--group") && args.text("--group").empty() ? "&group=" : "");
  print_queue(args, ask_workflow(args, workflow_settings(args), {"PATCH", target, change.dump()}));
  return done;
}

}  // namespace

void add_queue_commands(command& root) {
  const auto workflow = text_value("workflow", "Name of the workflow");
  const auto queue = text_value("queue", "Name of the queue, which by default is that of the task's type");
  auto& group =
      root.add("queue", "Inspect the task queues of workflows, and set their limits", "quorate queue list")
          .with_details(
              "These commands use the keyspace of the workflow's class, unless --keyspace names another.");
  group.add_data("list", "List the queues that have tasks, workers or limits", "quorate queue list job",
                 {workflow}, run_queue_list);
  group.add_data(
      "show", "Print a queue with its workers, groups and oldest tasks", "quorate queue show job Render",
      {workflow.required(), queue.required(),
       number_value("--limit", "Print at most this many of each").by_default("20").between(1, 1'000)},
      run_queue_show);
  group
      .add_data(
          "set", "Change the limits of a queue, or of one of its groups",
          "quorate queue set job Render --group-concurrency=8 --group-rate=10/s",
          {workflow.required(), queue.required(),
           text_value("--concurrency", "Run at most this many tasks at once; 0 pauses").suggest("none"),
           text_value("--rate", "Begin at most this many tasks, such as 10/s or 100/min").suggest("none"),
           text_value("--group-concurrency", "The same as --concurrency, for each group").suggest("none"),
           text_value("--group-rate", "The same as --rate, for each group").suggest("none"),
           text_value("--waiting-max", "Refuse new runs while this many tasks wait").suggest("none"),
           text_value("--group", "Apply --concurrency and --rate to this group alone")},
          run_queue_set)
      .with_details(
          "The value none removes a limit, and restores the default of --waiting-max. Limits that are not "
          "named stay as they are.");
}

}  // namespace quorate::cli
