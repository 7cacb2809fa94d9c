// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for pools and singletons.
#include "runtime/cli/command.hpp"
#include "runtime/cli/doctor/pool_diagnosis.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/split_following.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::cli {

namespace {

std::vector<std::string> pool_node_row(const nlohmann::json& pool, const nlohmann::json& node) {
  const auto number = [&](const char* name) { return node.value(name, std::uint64_t{0}); };
  const auto is_singleton = pool.value("singleton", false);
  const auto is_virtual = pool.contains("partitions");
  const auto instances = is_virtual
                             ? std::to_string(number("keys"))
                             : std::to_string(number("running")) + "/" + std::to_string(number("instances"));
  std::vector<std::string> row{text_of(pool, "name"), is_singleton ? "singleton"
                                                      : is_virtual ? "virtual"
                                                                   : "pool"};
  if (!node.value("reachable", false)) {
    row.insert(row.end(), {text_of(node, "name"), node.contains("reachable") ? "unreachable" : "no-nodes",
                           "-", "-", "-", "-"});
    return row;
  }
  row.insert(row.end(), {text_of(node, "name"),
                         node.value("draining", false)                                ? "draining"
                         : node.value("stuck", false)                                 ? "stuck"
                         : is_singleton && !node.contains("token")                    ? "standby"
                         : is_virtual && number("instances") == 0                     ? "standby"
                         : is_virtual && number("running") < number("instances")      ? "draining"
                         : node.value("hanging", false)                               ? "hanging"
                         : node.value("failed_calls_in_a_row", 0) >= failed_calls_min ? "failing"
                         : number("running") >= number("instances")                   ? "running"
                         : number("failures_in_a_row") > 0                            ? "failing"
                                                                                      : "starting",
                         instances, std::to_string(number("load")), std::to_string(number("completed")),
                         std::to_string(number("restarts"))});
  return row;
}

int run_pool_list(const invocation& args) {
  const auto response = args.send({"GET", "/pools"});
  const auto body = parse_object(response.body);
  table rows{{"POOL", "KIND", "NODE", "STATE", "INSTANCES", "LOAD", "COMPLETED", "RESTARTS"}};
  for (const auto& pool : list_of(body, "pools")) {
    if (list_of(pool, "nodes").empty())
      rows.push_back(pool_node_row(pool, nlohmann::json::object({{"name", "-"}})));
    for (const auto& node : list_of(pool, "nodes"))
      rows.push_back(pool_node_row(pool, node));
  }
  print_listing(args.as_json(), response.body, rows);
  return done;
}

int run_pool_call(const invocation& args) {
  auto settings = args.settings();
  if (!args.has_own_timeout)
    settings.timeout_ms = 30'000;
  constexpr std::uint64_t deadline_ms_max = 86'400'000;
  // The node must report that the call has not run before this client gives up on it.
  const auto deadline_ms =
      std::min<std::uint64_t>(settings.timeout_ms - settings.timeout_ms / 10, deadline_ms_max);
  const request call{.method = "POST",
                     .target = "/pools/" + args.segment("pool") + "/" + args.segment("message") +
                               parameters({{"timeout_ms", std::to_string(deadline_ms)},
                                           {"broadcast", args.has("--broadcast") ? "true" : ""},
                                           {"cancel_on_close", args.has("--cancel-on-exit") ? "true" : ""}}),
                     .body = read_value(args.text("body")),
                     .repeat = repetition::never};
  // A failed command earlier in a pipeline must not become a message with default fields.
  if (args.text("body") == "-" && call.body.find_first_not_of(" \t\r\n") == std::string::npos)
    throw std::invalid_argument{
        "standard input is empty: pass the message as JSON, or {} for default fields"};
  auto to = settings.cluster();
  const auto response = ask(to, call).body;
  print_json(response);
  if (!args.has("--broadcast"))
    return done;
  const auto nodes = list_of(parse_object(response), "nodes");
  const auto failures =
      std::count_if(nodes.begin(), nodes.end(), [](const auto& node) { return node.contains("failure"); });
  if (failures > 0)
    print_note("the call has failed on " + count_text(static_cast<std::uint64_t>(failures), "node"));
  return failures > 0 ? failed : done;
}

int run_reset_fences(const invocation& args) {
  auto settings = args.settings();
  auto to = settings.cluster();
  const auto target = "/pools/" + args.segment("singleton") + "/fences";
  std::vector<std::string> shards;
  if (!settings.keyspace.empty()) {
    // This fails if --shard refers to an outdated count.
    const auto backlog = parse_object(ask(to, {"GET", settings.scoped("/actors/backlog")}).body);
    for (const auto& group : list_of(backlog, "shards"))
      shards.push_back(group.at("shard").dump());
    if (settings.shard.empty())
      settings.shards = std::to_string(shards.size());
  } else {
    shards.emplace_back();
  }
  std::uint64_t count = 0;
  for (const auto& shard : shards) {
    settings.shard = shard;
    follow_splits(settings, [&](const common& group) {
      count += parse_object(ask(to, {"DELETE", group.scoped(target)}).body).value("count", std::uint64_t{0});
    });
  }
  if (count == 0)
    print_note("no actor has a fence of this singleton; check its name and --keyspace");
  print(args.as_json() ? nlohmann::json{{"count", count}}.dump() + "\n" : std::to_string(count) + "\n");
  return done;
}

}  // namespace

void add_pool_commands(command& root) {
  auto& pool = root.add("pool", "List and call pools and singletons", "quorate pool list");
  pool.add("list", "List the instances and their load, one line per pool and node", "quorate pool list", {},
           run_pool_list);
  pool.add("call", "Call an instance once and print the response as JSON; --timeout defaults to 30s",
           R"(quorate pool call renderer Render '{"order":"o1"}')",
           {text_value("pool", "Name of the pool or singleton").required(),
            text_value("message", "Name of the message type, with or without its package").required(),
            text_value("body", "The message as JSON, or - for standard input (default: {})"),
            flag("--broadcast", "Call one instance on each of the pool's nodes; fail if any call fails"),
            flag("--cancel-on-exit", "Cancel the call if this command is interrupted")},
           run_pool_call)
      .with_details("A call that may have run is never repeated.");
  pool.add_data("reset-fences",
                "Make actors forget a singleton's highest token; print the number of changed groups",
                "quorate pool reset-fences billing --keyspace=orders",
                {text_value("singleton", "Name of the singleton").required()}, run_reset_fences)
      .with_details("It applies to the actors outside keyspaces, or to those of --keyspace.");
}

}  // namespace quorate::cli
