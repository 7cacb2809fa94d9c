// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that show and change the members and the settings of a cluster.
#include "runtime/base/json/user_json.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/member_trim.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/reconfiguration.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/status_summary.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <cmath>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Returns the rows of `status` about a keyspace: its placement, the node's part, and unfinished shards.
table keyspace_status_rows(const keyspace_info& keyspace, const json& view) {
  constexpr std::size_t shards_shown_max = 10;
  std::size_t held = 0;
  std::size_t asleep = 0;
  for (const auto& replica : list_of(view, "shards"))
    if (text_of(replica, "keyspace") == keyspace.name) {
      ++held;
      asleep += replica.value("asleep", false) ? 1U : 0U;
    }
  const auto field = "keyspace." + keyspace.name;
  table rows{{field, keyspace.summary()},
             {field + ".local", count_text(held, "replica") + ", " + std::to_string(asleep) + " asleep"}};
  std::size_t unfinished = 0;
  for (const auto& shard : keyspace.shards)
    if (shard.state() != "stable" && ++unfinished <= shards_shown_max)
      rows.push_back({field + "." + shard.state(), shard.description()});
  if (unfinished > shards_shown_max)
    rows.push_back({field + ".more", count_text(unfinished - shards_shown_max, "more shard") +
                                         "; see quorate keyspace show " + keyspace.name});
  return rows;
}

/// Scripts rely on the three columns of `members`, so only `member list` has more.
table member_rows(const json& view, bool detailed) {
  table rows{{"NAME", "STATE", "APPLIED"}};
  if (detailed)
    rows = {{"NAME", "ROLE", "STATE", "APPLIED", "SPACE", "HTTP", "ZONE"}};
  const auto known = [](const std::string& text) { return text.empty() ? "-" : text; };
  for (const auto* list : {"members", "observers"})
    for (const auto& node : list_of(view, list)) {
      const auto role = node.value("purpose", "member");
      const auto is_down = !node.value("reachable", true);
      const auto quarantined = (node.contains("self") ? view.at("log") : node).value("quarantined", false);
      const auto* state = is_down                                          ? "unreachable"
                          : quarantined                                    ? "quarantined"
                          : text_of(node, "pace") == "lagging"             ? "lagging"
                          : role == "member" || node.contains("reachable") ? "up"
                                                                           : "-";
      const auto* draining = node.value("draining", false) ? ", draining" : "";
      if (detailed)
        rows.push_back({text_of(node, "name"), role == "permanent" ? "non-voting" : role,
                        std::string{state} + draining, known(text_of(node, "applied")),
                        known(text_of(node, "room")), known(text_of(node, "http")),
                        known(text_of(node, "zone"))});
      else
        rows.push_back({text_of(node, "name"), role + (is_down ? ", unreachable" : "") + draining,
                        text_of(node, "applied")});
    }
  return rows;
}

int run_status(const invocation& args) {
  auto settings = args.settings();
  auto node = settings.cluster();
  auto body = ask(node, {"GET", "/cluster"}).body;
  settings.nodes = node.current();
  const auto view = parse_object(body);
  const auto listing = view.contains("shards") ? local_keyspaces(node) : json::object();
  if (args.as_json()) {
    // Editing the text keeps the order of the fields.
    if (const auto& keyspaces = list_of(listing, "keyspaces"); !keyspaces.empty())
      body.insert(body.rfind('}'), R"(,"keyspaces":)" + keyspaces.dump());
    print_json(body);
    return done;
  }
  const auto keyspaces = parse_keyspaces(listing);
  if (on_terminal()) {
    print(health_summary(settings.cluster(), view, keyspaces) + "\n");
    print_table(member_rows(view, true));
    print("\n");
  }
  auto rows = field_rows(view);
  // A fenced node runs no replica, and reports its index only with its history.
  if (view.contains("history"))
    rows.push_back({"applied", view["history"].value("index", json{}).dump()});
  else if (view.contains("log"))
    rows.push_back({"applied", view["log"].value("applied", json{}).dump()});
  for (const auto& member : list_of(view, "members"))
    if (const auto lag = member.value("lag_ms", std::uint64_t{0});
        lag > 0 && member.value("reachable", false))
      rows.push_back(
          {"lag." + text_of(member, "name"), std::to_string(lag) + " ms, " + text_of(member, "pace")});
  for (const auto& keyspace : keyspaces)
    for (auto& row : keyspace_status_rows(keyspace, view))
      rows.push_back(std::move(row));
  print_table(rows);
  if (on_terminal())
    print(safe_to_stop_explanation(view));
  return done;
}

int list_members(const invocation& args, bool detailed) {
  const auto response = args.send({"GET", "/cluster"});
  print_listing(args.as_json(), response.body, member_rows(parse_object(response.body), detailed));
  return done;
}

/// Prints the round trips between the members, and each member's round trip to its nearest majority.
int run_member_latency(const invocation& args) {
  const auto view = parse_object(args.send({"GET", "/cluster"}).body);
  const auto& members = list_of(view, "members");
  const auto in_ms = [](const json& object, const std::string& key) {
    if (!object.contains(key) || !object.at(key).is_number())
      return std::string{"-"};
    const auto tenths = std::llround(object.at(key).get<double>() * 10);
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
  };
  table rows{{"FROM", "LIMIT_MS"}};
  auto listing = json::array();
  for (const auto& from : members) {
    const auto name = text_of(from, "name");
    const auto round_trips = from.value("round_trips_ms", json::object());
    rows.front().push_back(name);
    std::vector<std::string> row{name, in_ms(from, "quorum_round_trip_ms")};
    for (const auto& to : members)
      row.push_back(text_of(to, "name") == name ? "0.0" : in_ms(round_trips, text_of(to, "name")));
    rows.push_back(std::move(row));
    listing.push_back({{"name", name},
                       {"quorum_round_trip_ms", from.value("quorum_round_trip_ms", json{})},
                       {"round_trips_ms", round_trips}});
  }
  print_listing(args.as_json(), json{{"members", listing}}.dump(), rows);
  return done;
}

int change_members(const invocation& args, const request& change) {
  const auto body = reconfigure(args, change);
  const auto result = parse_object(body);
  print_listing(args.as_json(), body,
                {{"EPOCH", "PROTOCOL", "MEMBERS"},
                 {text_of(result, "epoch"), text_of(result, "protocol"), joined(result, "members")}});
  if (result.contains("note") && !args.as_json())
    print_note(text_of(result, "note"));
  return done;
}

int run_member_add(const invocation& args) {
  return change_members(args, {"POST", "/cluster/nodes", json{{"name", args.utf8("name")}}.dump()});
}

int run_member_remove(const invocation& args) {
  return change_members(args, {"DELETE", "/cluster/nodes/" + args.segment("name")});
}

int run_member_cancel_removal(const invocation& args) {
  const request cancel{"POST", "/cluster/nodes/" + args.segment("name") + "/cancel_removal"};
  auto cluster = args.settings().cluster();
  print_listing(args.as_json(), ask(cluster, resumable_change(args, cancel)).body,
                {{"KEPT"}, {args.text("name")}});
  return done;
}

int run_member_replace(const invocation& args) {
  return change_members(args, {"POST", "/cluster/nodes/" + args.segment("name") + "/replace"});
}

int run_member_set(const invocation& args) {
  json body{{"members", json::array()}};
  static_cast<void>(args.utf8("names"));
  for (const auto& word : args.list("names"))
    for (const auto& name : split_words(word, ","))
      body["members"].push_back(name);
  return change_members(args, {"PUT", "/cluster/members", body.dump()});
}

int show_setting(const invocation& args, const std::string& field) {
  const auto view = parse_object(args.send({"GET", "/cluster"}).body);
  if (!view.contains(field))
    throw std::runtime_error{text_of(view, "node") +
                             " has not joined a cluster yet: " + text_of(view, "reason")};
  if (args.as_json())
    print_object({{field, view[field]}, {"node", text_of(view, "node")}});
  else
    print_record({text_of(view, field)});
  return done;
}

int print_changed(const invocation& args, const std::string& body, const std::string& value) {
  if (args.as_json())
    print_json(body);
  else
    print_record({value});
  return done;
}

/// Returns {"FIELD": value, "options": {...}} with each --option NAME=VALUE.
std::string choice_with_options(const invocation& args, const std::string& field) {
  json body{{field, args.utf8(field)}};
  static_cast<void>(args.utf8("--option"));
  for (const auto& option : args.list("--option")) {
    const auto equals = option.find('=');
    if (equals == std::string::npos || equals == 0)
      throw std::invalid_argument{"--option: \"" + option + "\" must have the form NAME=VALUE"};
    const auto value = option.substr(equals + 1);
    body["options"][option.substr(0, equals)] = encoding::parse_user_json(value).value_or(value);
  }
  return body.dump();
}

int run_protocol(const invocation& args) {
  if (args.text("name").empty() && !args.has("--option"))
    return show_setting(args, "protocol");
  const auto body = reconfigure(args, {"PUT", "/cluster/protocol", choice_with_options(args, "name")});
  return print_changed(args, body, args.text("name"));
}

int run_level(const invocation& args) {
  if (!args.has("level"))
    return show_setting(args, "level");
  auto result =
      parse_object(reconfigure(args, {"PUT", "/cluster/level", R"({"level":)" + args.text("level") + "}"}));
  // The cluster may already have been at a higher level.
  const auto view = parse_object(args.send({"GET", "/cluster"}).body);
  const auto level = std::max(args.number("level"), view.value("level", std::uint64_t{0}));
  result["level"] = level;
  return print_changed(args, result.dump(), std::to_string(level));
}

/// Sends a request about a node's own setting to every endpoint, and prints a row for each.
int send_to_each(const invocation& args, const request& what, const std::string& field) {
  auto settings = args.settings();
  auto code = done;
  table rows{{"ENDPOINT", "VALUE"}};
  for (const auto& node : http_client::parse_addresses(settings.nodes)) {
    settings.nodes = endpoint_text(node);
    auto to = settings.cluster();
    try {
      auto result = parse_object(ask(to, what).body);
      result["endpoint"] = node.text();
      auto value = text_of(result, field);
      const auto areas = result.value("areas", json::object());
      for (auto area = areas.begin(); area != areas.end(); ++area)
        value += "," + area.key() + "=" + text_of(areas, area.key());
      rows.push_back({node.text(), value});
      if (args.as_json())
        print_object(result);
    } catch (const std::runtime_error& e) {
      print_note(node.text() + ": " + e.what());
      code = dynamic_cast<const unanswered*>(&e) != nullptr || code == unknown ? unknown : failed;
    }
  }
  if (!args.as_json())
    print_table(rows);
  return code;
}

int run_balancer(const invocation& args) {
  if (args.text("policy").empty() && !args.has("--option") && !args.has("--all"))
    return show_setting(args, "balancer");
  if (args.text("policy").empty())
    throw std::invalid_argument{"--option and --all need a policy"};
  const request change{"PUT", "/balancer", choice_with_options(args, "policy")};
  if (args.has("--all"))
    return send_to_each(args, change, "policy");
  auto to = args.settings().cluster();
  const auto response = ask(to, change);
  if (to.size() > 1)
    print_note("only " + to.current() + " was changed; --all changes every endpoint");
  return print_changed(args, response.body, args.text("policy"));
}

int run_log_level(const invocation& args) {
  if (!args.has("level") && (args.has("--area") || args.has("--for")))
    throw std::invalid_argument{"--area and --for need a level"};
  if (!args.has("level"))
    return send_to_each(args, {"GET", "/log_level"}, "level");
  json body{{"level", args.utf8("level")}};
  if (args.has("--area"))
    body["area"] = args.utf8("--area");
  if (args.has("--for"))
    body["for_s"] = args.number("--for");
  return send_to_each(args, {"PUT", "/log_level", body.dump()}, "level");
}

}  // namespace

void add_cluster_commands(command& root) {
  const auto name = text_value("name", "Name of the node").required();
  const auto wait = duration_value("--wait", "Wait this long for the change (default: 10m); then exit with 4")
                        .between(0, 31'536'000'000);
  const auto expect = number_value("--expect", "Fail unless the cluster is in this epoch");
  const auto force =
      flag("--force", "Proceed even if too few of the new members respond, or the old node still does");
  const auto option = text_value("--option", "Set an option, as NAME=VALUE; may be repeated").repeated();

  root.add("status", "Show the cluster status as seen by one node", "quorate status", {}, run_status)
      .with_details("It includes the placement of keyspaces.");
  root.add("members", "List the nodes of the cluster briefly", "quorate members", {},
           [](const invocation& args) { return list_members(args, false); });
  auto& member = root.add("member", "List, add, remove and replace nodes", "quorate member list")
                     .with_details("A change continues after --wait has expired.");
  member.add("list", "List the nodes with their roles and states", "quorate member list", {},
             [](const invocation& args) { return list_members(args, true); });
  member.add("latency", "Show the round trips between the members, and the lowest possible latency at each",
             "quorate member latency", {}, run_member_latency);
  member.add("add", "Make a started node a voting member, and wait until it has caught up",
             "quorate member add n4", {name, wait, expect, force}, run_member_add);
  member.add("remove", "Move a node's shard replicas away and remove it; it can be stopped afterwards",
             "quorate member remove n4",
             {name, wait, expect,
              flag("--force", "Proceed even if too few members respond, or its replicas cannot move")},
             run_member_remove);
  member.add(
      "trim", "Drain and remove the numbered nodes beyond a count, the highest first",
      "quorate member trim 'quorate-{i}' 3 --wait=1h",
      {text_value("pattern", "The nodes' name, with {i} for the number").required(),
       number_value("count", "Keep the nodes whose number is lower").required().between(1), wait,
       flag("--if-running", "Succeed if no endpoint runs a node of a cluster, as before an installation")},
      run_member_trim);
  member.add("cancel-removal", "Keep a node whose shard replicas are being moved away",
             "quorate member cancel-removal n4", {name}, run_member_cancel_removal);
  member.add(
      "replace",
      "Accept a member that was started on an empty data directory, and wait for its shard replicas",
      "quorate member replace n3 --wait=5m",
      {name, wait, expect,
       flag("--force",
            "Proceed even if too few members respond, the old node still does, or a shard needs its disk")},
      run_member_replace);
  member.add("set", "Set all voting members in one change", "quorate member set n1 n4 n5",
             {text_value("names", "Names of the nodes").required().repeated(), wait, expect, force},
             run_member_set);
  root.add("protocol", "Show the consensus protocol, or switch the whole cluster to another",
           "quorate protocol raft",
           {text_value("name", "mencius, paxos, raft, or a custom protocol").suggest("mencius paxos raft"),
            option, wait, expect, force},
           run_protocol);
  root.add("level", "Show the feature level, or raise it now instead of a day after an upgrade",
           "quorate level 10",
           {number_value("level", "New feature level").between(1, UINT32_MAX), wait, expect}, run_level)
      .alias = "feature-level";
  root.add(
      "balancer", "Show a node's load balancing policy, or change it until the node restarts",
      "quorate balancer adaptive --all --option explore_percent=10",
      {text_value("policy", "Name of the policy")
           .suggest(
               "local random round_robin least_connections power_of_two consistent_hash rendezvous adaptive"),
       option, flag("--all", "Change every endpoint, not only one")},
      run_balancer);
  root.add("log-level", "Show or change the log level of every endpoint",
           "quorate log-level debug --area=transport --for=10m",
           {text_value("level", "trace, debug, info, warn, error or off")
                .suggest("trace debug info warn error off"),
            text_value("--area", "Change only this area"),
            parameter{"--for", value_type::seconds, "Revert after this time"}.between(1, 86'400)},
           run_log_level);
}

}  // namespace quorate::cli
