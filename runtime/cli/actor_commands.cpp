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
}

}  // namespace quorate::cli
