// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that list, show and correct an actor's entities, and send a command to each.
#include "actors/hash.hpp"
#include "actors/wording.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/hex.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

/// Sends requests under /actors/NAME.
class actor_client {
public:
  explicit actor_client(const invocation& args)
      : settings_(actor_settings(args)), to_(settings_.cluster()), root_("/actors/" + args.segment("actor")) {
  }

  reply send(request what) {
    what.target = settings_.scoped(root_ + what.target);
    return ask(to_, what);
  }

private:
  common settings_;
  endpoints to_;
  std::string root_;
};

std::string bytes_field(const nlohmann::json& object, const std::string& name) {
  return object.contains(name) ? text_of(object, name)
                               : encoding::from_base64(text_of(object, name + "_base64")).value_or("");
}

/// Calls `visit` with each key from `first` on, until it returns false.
void for_each_entity(actor_client& actor, const std::string& prefix, const std::string& first,
                     const std::function<bool(const std::string& key)>& visit) {
  for (auto from = encoding::to_hex(first);;) {
    const auto page = parse_object(
        actor.send({"GET", "/entities" + parameters({{"prefix", prefix}, {"from", from}, {"limit", "1000"}})})
            .body);
    for (const auto& entity : list_of(page, "entities"))
      if (!visit(bytes_field(entity, "key")))
        return;
    if (!page.contains("next") || !page["next"].is_string())
      return;
    from = text_of(page, "next");
  }
}

/// An empty key is valid, but `parameters` would leave it out.
std::string key_parameter(const std::string& key) {
  return key.empty() ? "?key=" : parameters({{"key", key}});
}

std::string entity_target(const invocation& args) {
  return "/entity" + key_parameter(args.text("key"));
}

nlohmann::json parsed_argument(const invocation& args, const std::string& name) {
  return parse_argument(name, read_value(args.text(name)));
}

int run_entity_list(const invocation& args) {
  actor_client actor{args};
  auto left = args.has("--limit") ? args.number("--limit") : UINT64_MAX;
  for_each_entity(actor, args.text("--prefix"), {}, [&](const std::string& key) {
    if (!args.as_json())
      print_record({key});
    else
      print_object(is_valid_utf8(key) ? nlohmann::json{{"key", key}}
                                      : nlohmann::json{{"key_base64", encoding::to_base64(key)}});
    return --left > 0;
  });
  return done;
}

std::string json_or_base64(const nlohmann::json& row, const std::string& name) {
  if (row.contains(name))
    return row[name].dump();
  return row.contains(name + "_base64") ? "base64 " + text_of(row, name + "_base64") : "-";
}

int run_entity_show(const invocation& args) {
  actor_client actor{args};
  table rows{{"NAME", "ENTRY", "VERSION", "VALUE"}};
  table timers{{"TIMER", "DUE", "MESSAGE", "BODY"}};
  for (std::string from;;) {
    const auto response =
        actor.send({"GET", entity_target(args) + "&limit=1000" + (from.empty() ? "" : "&from=" + from)});
    const auto page = parse_object(response.body);
    if (args.as_json())
      print_json(response.body);
    for (const auto& row : list_of(page, "rows"))
      rows.push_back({bytes_field(row, "name"), json_or_base64(row, "entry"), text_of(row, "version"),
                      json_or_base64(row, "value")});
    for (const auto& timer : list_of(page, "timers"))
      timers.push_back({bytes_field(timer, "timer"), time_text(timer.value("due_ms", std::int64_t{0}) / 1000),
                        text_of(timer, "message"), json_or_base64(timer, "body")});
    if (page.value("more_timers", false))
      print_note("the entity has further timers; see `quorate actor timers`");
    if (!page.contains("next") || !page["next"].is_string())
      break;
    from = text_of(page, "next");
  }
  if (!args.as_json())
    print_table(rows);
  if (!args.as_json() && timers.size() > 1) {
    print("\n");
    print_table(timers);
  }
  return done;
}

int correct_row(const invocation& args, nlohmann::json body) {
  body["name_base64"] = encoding::to_base64(args.text("name"));
  body["version"] = args.text("--if-version");
  if (args.has("--entry"))
    body["entry"] = parsed_argument(args, "--entry");
  if (args.has("--entry-base64"))
    body["entry_base64"] = args.text("--entry-base64");
  print_result(args.as_json(),
               actor_client{args}.send({"PUT", entity_target(args),
                                        body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)}),
               "version");
  return done;
}

int run_entity_set(const invocation& args) {
  return correct_row(args, args.has("--base64")
                               ? nlohmann::json{{"value_base64", read_value(args.text("value"))}}
                               : nlohmann::json{{"value", parsed_argument(args, "value")}});
}

int run_entity_erase(const invocation& args) {
  return correct_row(args, {{"erase", true}});
}

/// Returns the key as the JSON type that `example` has. Nothing if it has no such form.
std::optional<nlohmann::json> key_as_json(const std::string& key, const nlohmann::json& example) {
  if (!example.is_number())
    return is_valid_utf8(key) ? std::optional{nlohmann::json(key)} : std::nullopt;
  auto number = nlohmann::json::parse(key, nullptr, false);
  return number.is_number_integer() ? std::optional{std::move(number)} : std::nullopt;
}

int run_entity_send(const invocation& args) {
  auto message = parsed_argument(args, "body");
  const auto field = args.text("--key-field");
  if (!message.is_object() || !message.contains(field))
    throw std::invalid_argument{
        "the message must be an object with the field of --key-field, whose value is any string or number"};
  if (args.has("--prefix") && args.text("--prefix").empty())
    throw std::invalid_argument{"--prefix is empty; leave it out to select all entities"};
  const auto job = args.text("--job").empty() ? random_key() : args.text("--job");
  const auto example = message[field];
  actor_client actor{args};
  std::uint64_t sent = 0;
  std::uint64_t skipped = 0;
  auto current = args.text("--from");
  const auto resume_text = [&] { return "--job=" + shell_word(job) + " --from=" + shell_word(current); };
  const auto skip = [&](const std::string& why) {
    print_note("skipped " + quorate::quoted(current) + ": " + why);
    ++skipped;
  };
  const auto send = [&](const std::string& key) {
    current = key;
    // The line is also there if this process is killed.
    if ((sent + skipped) % 1'000 == 0)
      print_note("if this is interrupted, continue with " + resume_text());
    const auto value = key_as_json(key, example);
    if (!value) {
      skip("the key does not fit the field");
      return true;
    }
    message[field] = *value;
    try {
      actor.send({"POST",
                  "/" + args.segment("message") + key_parameter(key),
                  message.dump(),
                  {{"Idempotency-Key",
                    std::to_string(hash_bytes(0, job)) + '-' + std::to_string(hash_bytes(0, key))}}});
      ++sent;
    } catch (const refused& e) {
      if (e.error != "precondition_failed")
        throw;
      skip(e.what());
    }
    return true;
  };
  try {
    for_each_entity(actor, args.text("--prefix"), args.text("--from"), send);
  } catch (const std::exception&) {
    print_note("to continue, add " + resume_text());
    throw;
  }
  print_fields(args.as_json(), {{"sent", sent}, {"skipped", skipped}});
  return skipped == 0 ? done : failed;
}

}  // namespace

void add_entity_commands(command& root) {
  const auto actor = text_value("actor", "Name of the actor").required();
  const auto key = text_value("key", "Key of the entity").required();
  const auto name = text_value("name", "Name of the value or map").required();
  const auto prefix = text_value("--prefix", "Only entities whose key begins with this");
  const auto version =
      text_value("--if-version", "Version that `entity show` has printed, or none for a new row").required();
  const auto entry = text_value("--entry", "Key of the map's entry, as JSON");
  const auto raw_entry =
      text_value("--entry-base64", "The same as it is stored, for a map without a declared type");
  auto& group =
      root.add("entity", "List, show and correct the entities of actors", "quorate entity list stock");
  group.add_data("list", "List the keys of an actor's entities", "quorate entity list stock --prefix=lamp",
                 {actor, prefix, number_value("--limit", "Print at most this many keys").between(1)},
                 run_entity_list);
  group.add_data("show", "Print an entity's values, maps and timers", "quorate entity show stock lamp",
                 {actor, key}, run_entity_show);
  group.add_data("set", "Correct a value if it has not changed, and print its new version",
                 "quorate entity set stock lamp amount 3 --if-version=none",
                 {actor, key, name,
                  text_value("value", "The value as JSON, or - for standard input").required(), version,
                  entry, raw_entry, flag("--base64", "The value is base64 of its stored form")},
                 run_entity_set);
  group.add_data("erase", "Erase a value if it has not changed",
                 R"(quorate entity erase stock lamp amount --if-version="$VERSION")",
                 {actor, key, name, version, entry, raw_entry}, run_entity_erase);
  group.add_data("send", "Send one command to every entity",
                 R"(quorate entity send stock Add '{"name":"","amount":1}' --key-field=name)",
                 {actor, text_value("message", "Name of the command's type").required(),
                  text_value("body", "The command as JSON, or - for standard input").required(),
                  text_value("--key-field", "Field of the command that gets each key").required(), prefix,
                  text_value("--job", "Name of an interrupted job, whose commands are not executed again"),
                  text_value("--from", "First key")},
                 run_entity_send);
}

}  // namespace quorate::cli
