// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for replicated actors.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

int run_actor_list(const invocation& args) {
  const auto response = args.send({"GET", "/actors"});
  const auto body = parse_object(response.body);
  table rows{{"ACTOR", "MESSAGE", "KIND", "RESPONSE", "STATUS"}};
  for (const auto& actor : list_of(body, "actors"))
    for (const auto& message : list_of(actor, "messages"))
      rows.push_back({text_of(actor, "name"), text_of(message, "name"), text_of(message, "kind"),
                      text_of(message, "response"),
                      !message.value("enabled", false) ? "pending"
                      : message.value("json", false)   ? "callable"
                                                       : "c++-only"});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

int run_actor_call(const invocation& args) {
  const request call{"POST",
                     "/actors/" + args.segment("actor") + "/" + args.segment("message") +
                         (args.has("--local") ? "?consistency=local" : ""),
                     read_value(args.text("body"))};
  print_json(args.send(call).body);
  return done;
}

/// Returns the objects of a keyspace's shards, or the one of group 0.
std::vector<nlohmann::json> groups_in(const std::string& response) {
  const auto body = parse_object(response);
  if (!body.contains("shards"))
    return std::vector<nlohmann::json>(1, body);
  const auto& shards = list_of(body, "shards");
  return std::vector<nlohmann::json>(shards.begin(), shards.end());
}

std::string field_or_dash(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null())
    return "-";
  return found->is_string() ? found->get<std::string>() : found->dump();
}

int run_actor_backlog(const invocation& args) {
  const auto response = args.send({"GET", "/actors/backlog"});
  table rows{{"SHARD", "TIMERS", "MESSAGES", "EVENTS", "DEAD LETTERS"}};
  for (const auto& group : groups_in(response.body))
    rows.push_back({field_or_dash(group, "shard"), field_or_dash(group, "timers"),
                    field_or_dash(group, "messages"), field_or_dash(group, "events"),
                    field_or_dash(group, "dead_letters")});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

int run_actor_dead_letters(const invocation& args) {
  const auto response = args.send({"GET", "/actors/dead_letters"});
  table rows{{"SHARD", "ACTOR", "KEY", "MESSAGE", "TIMER", "REASON"}};
  for (const auto& group : groups_in(response.body))
    for (const auto& letter : list_of(group, "dead_letters"))
      rows.push_back({field_or_dash(group, "shard"), field_or_dash(letter, "actor"),
                      field_or_dash(letter, "key"), field_or_dash(letter, "message"),
                      field_or_dash(letter, "timer"), field_or_dash(letter, "reason")});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

}  // namespace

void add_actor_commands(command& root) {
  auto& actor = root.add("actor", "List and call replicated actors", "quorate actor list");
  actor.add("list", "List the actors, one line per message type", "quorate actor list", {}, run_actor_list);
  actor.add_data("call", "Send a message to an actor and print the response as JSON",
                 R"(quorate actor call visits Add '{"page":"home","count":1}')",
                 {text_value("actor", "Name of the actor").required(),
                  text_value("message", "Name of the message type, with or without its package").required(),
                  text_value("body", "The message as JSON, or - for standard input (default: {})"),
                  flag("--local", "Answer a query from the node's own state, which may be stale")},
                 run_actor_call);
  actor.add_data("backlog", "Count pending timers and messages, retained events and dead letters",
                 "quorate actor backlog", {}, run_actor_backlog);
  actor.add_data("dead-letters", "List the newest timers and messages whose handlers failed",
                 "quorate actor dead-letters", {}, run_actor_dead_letters);
}

}  // namespace quorate::cli
