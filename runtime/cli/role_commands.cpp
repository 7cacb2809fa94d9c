// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for roles.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// What a node shows in place of bytes that are not UTF-8.
constexpr std::string_view replacement_character = "\xEF\xBF\xBD";

/// A node reports every grant as a range. Returns the grant with the `key` or `prefix` that the range stands
/// for.
json simplified_grant(json grant) {
  const auto from = text_of(grant, "from");
  auto next = from;
  if (!next.empty())
    ++next.back();
  const auto is_key = text_of(grant, "to") == from + '\0';
  if (from.empty())
    grant.erase("from");
  if (from.empty() || (!is_key && text_of(grant, "to") != next))
    return grant;
  grant.erase("from");
  grant.erase("to");
  grant[is_key ? "key" : "prefix"] = from;
  return grant;
}

table role_rows(const json& roles) {
  table rows{{"ROLE", "GRANT", "VERBS", "SERVICE", "KEYS", "MESSAGES"}};
  auto names_messages = false;
  for (const auto& role : roles) {
    auto number = 0;
    for (const auto& reported : list_of(role, "grants")) {
      const auto grant = simplified_grant(reported);
      std::string keys;
      for (const auto* name : {"keyspace", "key", "prefix", "from", "to"})
        if (grant.contains(name))
          keys.append(keys.empty() ? "" : " ").append(name).append(" ").append(text_of(grant, name));
      rows.push_back({text_of(role, "name"), std::to_string(++number), joined(grant, "verbs"),
                      grant.value("service", "all"), keys.empty() ? "all" : keys,
                      grant.contains("messages") ? joined(grant, "messages") : "all"});
      names_messages = names_messages || grant.contains("messages");
    }
    if (number == 0)
      rows.push_back({text_of(role, "name"), "-", "-", "-", "-", "-"});
  }
  if (!names_messages)
    for (auto& row : rows)
      row.pop_back();
  return rows;
}

/// Returns null if the role does not exist or is not visible to the caller.
json find_role(const invocation& args) {
  const auto page = parse_object(args.send({"GET", "/access/roles"}).body);
  for (const auto& role : list_of(page, "roles"))
    if (text_of(role, "name") == args.text("name"))
      return role;
  return {};
}

json existing_role(const invocation& args) {
  auto role = find_role(args);
  if (role.is_null())
    throw refusal(404,
                  "the role " + args.text("name") + " does not exist, or only administrators can see it");
  return role;
}

int print_role(const invocation& args, const json& role) {
  print_listing(args.as_json(), role.dump(), role_rows(json::array({role})));
  return done;
}

int store_role(const invocation& args, const std::string& body,
               std::map<std::string, std::string> conditions = {}) {
  args.send({"PUT", "/access/roles/" + args.segment("name"), body, std::move(conditions)});
  auto role = parse_object(body);
  role["name"] = args.text("name");
  return print_role(args, role);
}

/// `field` says whether the grant is added or removed.
int change_grant(const invocation& args, const std::string& field, const json& grant) {
  args.send({"PATCH", "/access/roles/" + args.segment("name"), json{{field, json::array({grant})}}.dump()});
  return print_role(args, existing_role(args));
}

/// Returns null if no option describes a grant.
json described_grant(const invocation& args) {
  json grant;
  for (const std::string name : {"keyspace", "service", "key", "prefix", "from", "to"})
    if (args.has("--" + name))
      grant[name] = args.utf8("--" + name);
  // An unset shell variable must not grant all keys.
  if (args.has("--prefix") && args.text("--prefix").empty())
    throw std::invalid_argument{"--prefix must not be empty; omit it to cover all keys"};
  if (args.has("--messages")) {
    grant["messages"] = split_words(args.utf8("--messages"), ", \t\r\n");
    if (grant["messages"].empty())
      throw std::invalid_argument{"--messages must not be empty; omit it to allow all messages"};
    grant.emplace("service", "actors");
  }
  if (args.has("--verbs"))
    grant["verbs"] = split_words(args.utf8("--verbs"), ", ");
  else if (!grant.is_null())
    throw std::invalid_argument{"a grant needs --verbs"};
  return grant;
}

int run_role_list(const invocation& args) {
  const auto response = args.send({"GET", "/access/roles"});
  print_listing(args.as_json(), response.body, role_rows(list_of(parse_object(response.body), "roles")));
  return done;
}

int run_role_add(const invocation& args) {
  const auto grant = described_grant(args);
  if (!find_role(args).is_null())
    throw std::runtime_error{"the role " + args.text("name") +
                             " already exists: extend it with quorate role grant"};
  return store_role(args, R"({"grants":[)" + (grant.is_null() ? "" : grant.dump()) + "]}",
                    {{"If-None-Match", "*"}});
}

int run_role_grant(const invocation& args) {
  return change_grant(args, "add_grants", described_grant(args));
}

int run_role_revoke(const invocation& args) {
  const auto role = existing_role(args);
  const auto number = args.number("grant");
  if (number > list_of(role, "grants").size())
    throw refusal(404, "the role " + args.text("name") + " has no grant " + std::to_string(number));
  const auto grant = simplified_grant(list_of(role, "grants").at(number - 1));
  if (grant.dump().contains(replacement_character))
    throw std::runtime_error{"this grant has a key range that is not UTF-8: replace all grants of " +
                             args.text("name") + " with quorate role set"};
  return change_grant(args, "remove_grants", grant);
}

}  // namespace

void add_role_commands(command& root) {
  const auto name = text_value("name", "Name of the role").required();
  const auto verbs =
      text_value("--verbs", "Permit these, separated by commas: read, write, observe, backup, admin")
          .suggest("read write observe backup admin");
  const auto service =
      text_value("--service", "Cover only key_value, append_log, actors or a custom service's ID")
          .suggest("key_value append_log actors");
  const auto keyspace =
      text_value("--keyspace", "Cover this keyspace, or all with *, instead of the data outside keyspaces");
  const auto key = text_value("--key", "Cover only this key");
  const auto prefix = text_value("--prefix", "Cover only keys with this prefix");
  const auto from = text_value("--from", "Cover keys from this one (inclusive)");
  const auto to = text_value("--to", "Cover keys up to this one (exclusive)");
  const auto messages =
      text_value("--messages", "Permit only sending these message types to actors, separated by commas");

  auto& role = root.add("role", "Manage roles, which are lists of grants", "quorate role list");
  role.add("list", "List the roles, one line per grant", "quorate role list", {}, run_role_list);
  role.add("show", "Show one role", "quorate role show shop", {name},
           [](const invocation& args) { return print_role(args, existing_role(args)); })
      .alias = "get";
  role.add("add", "Create a role, optionally with its first grant",
           "quorate role add shop --verbs=read,write --service=key_value --prefix=shop/",
           {name, verbs, keyspace, service, key, prefix, from, to, messages}, run_role_add);
  role.add("grant", "Add a grant to a role", "quorate role grant shop --verbs=read --prefix=prices/",
           {name, verbs.required(), keyspace, service, key, prefix, from, to, messages}, run_role_grant);
  role.add("revoke", "Remove a grant from a role", "quorate role revoke shop 2",
           {name, number_value("grant", "Number of the grant, from role show").required().between(1)},
           run_role_revoke);
  role.add("set", "Create a role or replace all its grants",
           R"(quorate role set shop '{"grants":[{"verbs":["read"],"prefix":"shop/"}]}')",
           {name, text_value("definition", "JSON, or - for standard input").required()},
           [](const invocation& args) { return store_role(args, read_value(args.text("definition"))); });
  role.add("remove", "Delete a role", "quorate role remove shop", {name},
           [](const invocation& args) { return args.remove("/access/roles/", "name"); })
      .alias = "delete";
}

}  // namespace quorate::cli
