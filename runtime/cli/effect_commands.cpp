// SPDX-License-Identifier: BSD-3-Clause
// The subcommands of `quorate actor` for timers, messages, dead letters and consumers.
#include "runtime/cli/actor_scopes.hpp"
#include "runtime/cli/group_repairs.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <span>

namespace quorate::cli {

namespace {

struct effect_column {
  const char* title;
  std::string_view field;
  bool optional = false;  ///< shown only if an entry has a value
};

std::string effect_cell(const nlohmann::json& object, std::string_view field) {
  const std::string name{field};
  if (field == "key" && object.contains("queue"))
    return "queue " + text_of(object, "queue");
  if (field == "message" && object.contains("queue_message"))
    return "queue " + text_of(object, "queue_message");
  if (object.contains(name + "_base64"))
    return "base64:" + text_of(object, name + "_base64");
  const auto found = object.find(name);
  if (found == object.end() || found->is_null() ||
      (field.ends_with("keyspace") && text_of(object, name).empty()))
    return "-";
  if (field.ends_with("_ms") && field != "max_age_ms")
    return time_text(found->get<std::int64_t>() / 1'000);
  return found->is_string() ? found->get<std::string>() : found->dump();
}

table effect_table(std::span<const effect_column> columns, const std::vector<nlohmann::json>& entries) {
  table rows(entries.size() + 1);
  std::vector<effect_column> all{{"KEYSPACE", "in_keyspace", true}};
  all.append_range(columns);
  for (const auto& column : all) {
    const auto is_blank = [&](const nlohmann::json& entry) {
      return effect_cell(entry, column.field) == "-";
    };
    if (column.optional && std::ranges::all_of(entries, is_blank))
      continue;
    rows.front().emplace_back(column.title);
    for (std::size_t i = 0; i < entries.size(); ++i)
      rows[i + 1].push_back(effect_cell(entries[i], column.field));
  }
  return rows;
}

std::string with_filters(const invocation& args, std::string target) {
  for (const std::string name : {"--actor", "--key", "actor", "timer", "consumer", "id", "position"})
    if (args.has(name))
      target = with_parameter(target, name.substr(name.find_first_not_of('-')), args.text(name));
  return target;
}

/// Prints a row for each group. In JSON, the responses of further keyspaces are in the field "keyspaces".
int print_groups(const invocation& args, const std::string& target, std::span<const effect_column> columns) {
  std::vector<nlohmann::json> groups;
  nlohmann::json all;
  for (const auto& scope : actor_scopes(args)) {
    auto to = scope.cluster();
    const auto response = ask(to, {"GET", scope.scoped(target)});
    const auto is_further = !all.is_null();
    (is_further ? all["keyspaces"][scope.keyspace] : all) = parse_object(response.body);
    for (auto& group : groups_in(response.body)) {
      group["in_keyspace"] = is_further ? scope.keyspace : "";
      groups.push_back(std::move(group));
    }
  }
  print_listing(args.as_json(), all.dump(), effect_table(columns, groups));
  return done;
}

int run_actor_backlog(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"TIMERS", "timers"},
                                                         {"MESSAGES", "messages"},
                                                         {"EVENTS", "events"},
                                                         {"DEAD LETTERS", "dead_letters"},
                                                         {"PAUSED", "paused"}});
  return print_groups(args, "/actors/backlog", columns);
}

void note_keyspace_of(const std::string& name, endpoints& to, const common& settings) {
  const auto body = parse_object(ask(to, {"GET", "/actors"}).body);
  const auto& actors = list_of(body, "actors");
  const auto actor = std::find_if(actors.begin(), actors.end(),
                                  [&](const auto& one) { return text_of(one, "name") == name; });
  if (actor == actors.end() || !actor->contains("keyspace"))
    return;
  if (const auto keyspace = text_of(*actor, "keyspace"); keyspace != settings.keyspace)
    print_note("the actor " + name + " runs " +
               (keyspace.empty() ? "outside keyspaces" : "in --keyspace=" + keyspace));
}

/// Reads the pages of one group after the other, until it has more than --limit entries. A split begins it again.
std::vector<nlohmann::json> read_effects(const invocation& args, const common& settings, endpoints& to,
                                         const std::string& list) {
  const auto limit = args.number("--limit");
  const auto target = with_filters(args, "/actors/" + list);
  std::vector<nlohmann::json> entries;
  // The first request asks all shards at once, so it takes little of each.
  const auto groups = groups_in(ask(to, {"GET", settings.scoped(with_parameter(target, "limit", "1"))}).body);
  for (auto page : groups) {
    const auto group = settings_for_group(settings, page, groups.size());
    while (entries.size() <= limit) {
      for (auto entry : list_of(page, list)) {
        if (page.contains("shard"))
          entry["shard"] = page["shard"];
        entries.push_back(std::move(entry));
      }
      if (!page["next"].is_string())
        break;
      const auto next =
          with_parameter(with_parameter(target, "limit", "1000"), "from", text_of(page, "next"));
      try {
        page = groups_in(ask(to, {"GET", group.scoped(next)}).body).at(0);
      } catch (const refused& e) {
        if (e.shards.empty() || !settings.shard.empty())
          throw;
        return read_effects(args, settings, to, list);
      }
    }
  }
  return entries;
}

int list_effects_in(const invocation& args, const std::string& list, std::span<const effect_column> columns) {
  const auto scopes = actor_scopes(args);
  auto to = scopes.front().cluster();
  const auto limit = args.number("--limit");
  std::vector<nlohmann::json> entries;
  for (auto scope = scopes.begin(); scope != scopes.end() && entries.size() <= limit; ++scope)
    for (auto& entry : read_effects(args, *scope, to, list)) {
      if (scope != scopes.begin())
        entry["in_keyspace"] = scope->keyspace;
      entries.push_back(std::move(entry));
    }
  // A message's actor is its target, which may run anywhere.
  if (entries.empty() && args.has("--actor") && list != "outbox" && scopes.size() == 1)
    note_keyspace_of(args.text("--actor"), to, scopes.front());
  if (entries.size() > limit) {
    entries.resize(limit);
    print_note("only the first " + std::to_string(limit) + " are shown; raise --limit for more");
  }
  print_listing(args.as_json(), nlohmann::json{{list, entries}}.dump(), effect_table(columns, entries));
  return done;
}

int run_list_timers(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"ACTOR", "actor"},
                                                         {"KEY", "key"},
                                                         {"TIMER", "timer"},
                                                         {"DUE", "due_ms"},
                                                         {"MESSAGE", "message"}});
  return list_effects_in(args, "timers", columns);
}

int run_list_inbox(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"ID", "id"},
                                                         {"SENT", "time_ms"},
                                                         {"ACTOR", "actor"},
                                                         {"KEY", "key"},
                                                         {"MESSAGE", "message"}});
  return list_effects_in(args, "inbox", columns);
}

int run_list_outbox(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"ID", "id"},
                                                         {"SENT", "time_ms"},
                                                         {"TO KEYSPACE", "keyspace"},
                                                         {"ACTOR", "actor"},
                                                         {"KEY", "key"},
                                                         {"MESSAGE", "message"}});
  return list_effects_in(args, "outbox", columns);
}

int run_list_dead_letters(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"ID", "id"},
                                                         {"ACTOR", "actor"},
                                                         {"KEY", "key"},
                                                         {"MESSAGE", "message"},
                                                         {"TIMER", "timer"},
                                                         {"REASON", "reason"},
                                                         {"CONSUMER", "consumer", true}});
  return list_effects_in(args, "dead_letters", columns);
}

int run_list_misplaced(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"}, {"MAP", "map"}, {"KEY", "key"}});
  return list_effects_in(args, "misplaced", columns);
}

int run_list_consumers(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"ACTOR", "actor"},
                                                         {"CONSUMER", "consumer"},
                                                         {"CURSOR", "cursor"},
                                                         {"EPOCH", "epoch"},
                                                         {"NEXT", "waiting_position"},
                                                         {"WAITING SINCE", "waiting_since_ms"},
                                                         {"TYPES", "types"}});
  return list_effects_in(args, "consumers", columns);
}

/// Posts to `target` in all groups that the command covers.
int control_groups(const invocation& args, const std::string& target, const std::string& needed) {
  std::uint64_t count = 0;
  for (const auto& scope : actor_scopes(args))
    count += repair_groups(scope, "POST", target, needed);
  return print_repaired(args, count);
}

int print_repaired_one(const invocation& args, std::uint64_t count, const std::string& kind) {
  if (count == 0)
    throw refusal(404, "There is no such " + kind + (args.has("--keyspace") ? "." : " outside keyspaces."));
  return print_repaired(args, count);
}

int change_letters_in(const invocation& args, const std::string& method, const std::string& path,
                      const std::string& needed) {
  if (args.has("id") == args.has("--all"))
    throw std::invalid_argument{"give either an ID or --all"};
  const auto target = with_filters(args, path);
  if (args.has("--all"))
    return print_repaired(
        args, repair_groups(named_actor_scope(args), method, with_parameter(target, "all", "true"), needed));
  const auto settings = named_actor_scope(args);
  if (!settings.keyspace.empty() && settings.shard.empty())
    throw std::invalid_argument{"each shard has its own IDs; add --shard"};
  auto to = settings.cluster();
  return print_repaired_one(args, repair_group(to, settings, method, target), "message");
}

int run_delete_timer(const invocation& args) {
  const auto settings = named_actor_scope(args);
  auto to = settings.cluster();
  const auto response = ask(to, {"DELETE", settings.scoped(with_filters(args, "/actors/timers"))});
  return print_repaired_one(args, parse_object(response.body).value("count", std::uint64_t{0}), "timer");
}

int run_delete_consumer(const invocation& args) {
  return print_repaired_one(
      args,
      repair_groups(named_actor_scope(args), "DELETE", with_filters(args, "/actors/consumers"), "time_ms"),
      "consumer");
}

int run_skip_event(const invocation& args) {
  const auto settings = named_actor_scope(args);
  if (!settings.keyspace.empty() && settings.shard.empty())
    throw std::invalid_argument{"each shard has its own positions; add --shard"};
  auto to = settings.cluster();
  return print_repaired_one(args, repair_group(to, settings, "POST", with_filters(args, "/actors/skip")),
                            "consumer with an event waiting at that position");
}

int run_pause_actors(const invocation& args) {
  return control_groups(args, "/actors/pause", "");
}

int run_resume_actors(const invocation& args) {
  return control_groups(args, "/actors/resume", "time_ms");
}

int run_reset_time(const invocation& args) {
  return control_groups(args, "/actors/reset_time", "time_ms");
}

int run_event_retention(const invocation& args) {
  constexpr auto columns = std::to_array<effect_column>({{"SHARD", "shard"},
                                                         {"EVENTS", "events"},
                                                         {"BYTES", "event_bytes"},
                                                         {"MAX EVENTS", "max_events"},
                                                         {"MAX BYTES", "max_bytes"},
                                                         {"MAX AGE (MS)", "max_age_ms"}});
  const auto changes = parameters({{"max_events", args.text("--max-events")},
                                   {"max_bytes", args.text("--max-bytes")},
                                   {"max_age_ms", args.text("--max-age")}});
  if (!changes.empty())
    repair_groups(named_actor_scope(args), "PUT", "/actors/retention" + changes, "");
  return print_groups(args, "/actors/retention", columns);
}

void add_retention_commands(command& actor) {
  actor.add_data("retention", "Show or set how many handled events each group keeps",
                 "quorate actor retention --max-age=24h --keyspace=orders",
                 {duration_value("--max-age", "Erase handled events after this time; 0: never").with_unit(),
                  number_value("--max-events", "Keep this many events; 0: a million"),
                  parameter{"--max-bytes", value_type::bytes, "Keep this much, such as 500MB; 0: 1 GiB"}},
                 run_event_retention);
  actor.add_data("trim", "Erase the events that all consumers have handled, and print their number",
                 "quorate actor trim --keyspace=orders", {}, [](const invocation& args) {
                   return print_repaired(
                       args, repair_groups(named_actor_scope(args), "DELETE", "/actors/events", "events"));
                 });
}

void add_scope_flag(command& parent) {
  parent.accepts.push_back(outside_keyspaces_flag());
  std::ranges::for_each(parent.subcommands, add_scope_flag);
}

}  // namespace

void add_effect_commands(command& actor) {
  const auto other_commands = actor.subcommands.size();
  const auto of_actor = text_value("--actor", "Only those for this actor");
  const auto of_key = text_value("--key", "Only those for this key of the actor");
  const auto limit = number_value("--limit", "Print at most this many").by_default("1000").between(1);
  const auto id = number_value("id", "ID in the listing");
  const auto all = flag("--all", "All of them instead of one ID");
  const auto name = text_value("actor", "Name of the actor").required();
  actor.add_data("backlog", "Count pending timers and messages, retained events and dead letters",
                 "quorate actor backlog", {}, run_actor_backlog);
  actor
      .add_data("timers", "List the pending timers", "quorate actor timers --keyspace=orders",
                {of_actor, of_key, limit}, run_list_timers)
      .add_data(
          "delete", "Cancel a timer", "quorate actor timers delete orders expiry --key=o17 --keyspace=orders",
          {name, text_value("timer", "Name of the timer").required(), text_value("--key", "The timer's key")},
          run_delete_timer);
  actor
      .add_data("inbox", "List the messages that wait within a group", "quorate actor inbox",
                {of_actor, of_key, limit}, run_list_inbox)
      .add_data("delete", "Delete waiting messages and print their number",
                "quorate actor inbox delete --all --actor=stock", {id, all, of_actor, of_key},
                [](const invocation& args) {
                  return change_letters_in(args, "DELETE", "/actors/inbox", "messages");
                });
  actor
      .add_data("outbox", "List the messages that wait for other groups", "quorate actor outbox",
                {of_actor, of_key, limit}, run_list_outbox)
      .add_data("delete", "Delete waiting messages and print their number",
                "quorate actor outbox delete --all --actor=stock", {id, all, of_actor, of_key},
                [](const invocation& args) {
                  return change_letters_in(args, "DELETE", "/actors/outbox", "messages");
                });
  auto& dead = actor.add_data("dead-letters", "List the timers and messages whose handlers failed",
                              "quorate actor dead-letters", {of_actor, of_key, limit}, run_list_dead_letters);
  dead.add_data("retry", "Run dead letters again and print their number",
                "quorate actor dead-letters retry 7", {id, all, of_actor, of_key},
                [](const invocation& args) {
                  return change_letters_in(args, "POST", "/actors/retry", "dead_letters");
                });
  dead.add_data("delete", "Delete dead letters and print their number",
                "quorate actor dead-letters delete --all", {id, all, of_actor, of_key},
                [](const invocation& args) {
                  return change_letters_in(args, "DELETE", "/actors/dead_letters", "dead_letters");
                });
  const auto consumer = text_value("consumer", "Name of the consumer").required();
  auto& consumers = actor.add_data("consumers", "List the consumers of events, with their cursors",
                                   "quorate actor consumers", {of_actor, limit}, run_list_consumers);
  consumers.add_data("delete", "Delete a consumer's cursors and print their number",
                     "quorate actor consumers delete orders mailer --keyspace=orders", {name, consumer},
                     run_delete_consumer);
  consumers.add_data(
      "skip", "Move a consumer's cursor past an event",
      "quorate actor consumers skip orders mailer 1798500000000000 --keyspace=orders --shard=2",
      {name, consumer, number_value("position", "The event's position: NEXT in the listing").required()},
      run_skip_event);
  add_retention_commands(actor);
  actor.add_data("pause", "Hold timers and messages; print the number of changed groups",
                 "quorate actor pause --keyspace=orders", {}, run_pause_actors);
  actor.add_data("resume", "Let timers and messages run again; print the number of changed groups",
                 "quorate actor resume --keyspace=orders", {}, run_resume_actors);
  actor.add_data("connect", "Let a restored copy send to other keyspaces; print the number of changed groups",
                 "quorate actor connect --keyspace=trial", {}, [](const invocation& args) {
                   return print_repaired(
                       args, repair_groups(named_actor_scope(args), "POST", "/actors/connect", ""));
                 });
  actor.add_data("misplaced", "List the entries of an actor's own maps whose keys belong to other shards",
                 "quorate actor misplaced bank --keyspace=accounts", {name, limit}, run_list_misplaced);
  actor
      .add_data("reset-time",
                "Set the actors' time back to the members' clocks; print the number of changed groups",
                "quorate actor reset-time --keyspace=orders", {}, run_reset_time)
      .with_details("Use it after those clocks were ahead.");
  std::ranges::for_each(std::span{actor.subcommands}.subspan(other_commands), add_scope_flag);
}

}  // namespace quorate::cli
