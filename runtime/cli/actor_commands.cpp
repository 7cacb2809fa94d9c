// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for replicated actors.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/server_events.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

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
  const auto waits = args.has("--wait-for");
  if (waits && args.text("--wait-for").empty())
    throw std::invalid_argument{"--wait-for must not be empty"};
  // The node must report that no event has come before this client gives up on it.
  const auto wait_ms = std::clamp<std::uint64_t>(args.settings().timeout_ms / 10 * 9, 1, 60'000);
  const auto query = parameters({{"consistency", args.has("--local") ? "local" : ""},
                                 {"wait_for", args.text("--wait-for")},
                                 {"any_cause", args.has("--any-cause") ? "true" : ""},
                                 {"timeout_ms", waits ? std::to_string(wait_ms) : ""}});
  request call{.method = "POST",
               .target = "/actors/" + args.segment("actor") + "/" + args.segment("message") + query,
               .body = read_value(args.text("body")),
               .long_answer = waits};
  // A failed command earlier in a pipeline must not become a message with default fields.
  if (args.text("body") == "-" && call.body.find_first_not_of(" \t\r\n") == std::string::npos)
    throw std::invalid_argument{
        "standard input is empty: pass the message as JSON, or {} for default fields"};
  const auto settings = actor_settings(args);
  auto to = settings.cluster();
  call.target = settings.scoped(call.target);
  const auto response = ask(to, call);
  if (response.status == 202)
    throw unanswered{"the command was executed, but no event of --wait-for came within --timeout; "
                     "follow it with `quorate actor events`"};
  print_json(response.body);
  return done;
}

int run_actor_events(const invocation& args) {
  const auto settings = actor_settings(args);
  auto to = settings.cluster();
  const auto query = parameters({{"from", args.text("--from")}, {"key", args.text("--key")}});
  follow_events(
      to, settings.scoped("/actors/" + args.segment("actor") + "/events" + query), [] {},
      [](const std::string& data, std::string&) {
        if (!data.empty())
          print_json(data);
        flush_output();
      });
  return done;
}

}  // namespace

common actor_settings(const invocation& args) {
  auto settings = args.settings();
  if (!settings.keyspace.empty())
    return settings;
  auto to = settings.cluster();
  // The next request reports any error, and a user may be allowed to call an actor but not to list them.
  const auto response = to.ask({"GET", "/actors"});
  if (response.status != 200)
    return settings;
  const auto page = parse_object(response.body);
  for (const auto& actor : list_of(page, "actors"))
    if (text_of(actor, "name") == args.text("actor") && actor.value("needs_keyspace", false))
      settings.keyspace = text_of(actor, "keyspace");
  return settings;
}

void add_actor_commands(command& root) {
  auto& actor = root.add("actor", "List, call and inspect replicated actors", "quorate actor list");
  actor.add("list", "List the actors, one line per message type", "quorate actor list", {}, run_actor_list);
  actor.add_data(
      "call", "Send a message to an actor and print the response as JSON",
      R"(quorate actor call visits Add '{"page":"home","amount":1}')",
      {text_value("actor", "Name of the actor").required(),
       text_value("message", "Name of the message type, with or without its package").required(),
       text_value("body", "The message as JSON, or - for standard input (default: {})"),
       text_value("--wait-for", "Print the command's first event of these comma-separated types"),
       flag("--any-cause", "With --wait-for: also accept an event that another command of the entity causes"),
       flag("--local", "Answer a query from the node's own state, which may be stale")},
      run_actor_call);
  actor.add_data(
      "events", "Follow an actor's events in one group, one JSON object per line",
      "quorate actor events orders --keyspace=orders --shard=0",
      {text_value("actor", "Name of the actor").required(),
       text_value("--key", "Print only the events of this key"),
       number_value("--from", "Start at this position; 0 is the oldest retained (default: the next event)")},
      run_actor_events);
  add_move_command(actor);
  add_effect_commands(actor);
}

}  // namespace quorate::cli
