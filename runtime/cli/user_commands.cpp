// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for users, tokens and the access mode.
#include "runtime/cli/command.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/password_input.hpp"
#include "runtime/cli/user_sync.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <fcntl.h>
#include <unistd.h>

namespace quorate::cli {

namespace {

using nlohmann::json;

table user_rows(const json& users) {
  table rows{{"NAME", "ROLES", "STATE", "PASSWORD", "REQUESTS/S", "BYTES/S"}};
  for (const auto& user : users) {
    const auto limit = [&](const char* name) { return user.contains(name) ? text_of(user, name) : "-"; };
    rows.push_back({text_of(user, "name"), list_of(user, "roles").empty() ? "-" : joined(user, "roles"),
                    user.value("disabled", false) ? "disabled" : "enabled",
                    user.value("password", false) ? "set" : "none", limit("requests_per_second"),
                    limit("bytes_per_second")});
  }
  return rows;
}

/// Returns null if the user does not exist or is not visible to the caller.
json find_user(const invocation& args) {
  const auto page = parse_object(args.send({"GET", "/access/users"}).body);
  for (const auto& user : list_of(page, "users"))
    if (text_of(user, "name") == args.text("name"))
      return user;
  return {};
}

json existing_user(const invocation& args) {
  auto user = find_user(args);
  if (user.is_null())
    throw refusal(404,
                  "the user " + args.text("name") + " does not exist, or only administrators can see it");
  return user;
}

int print_user(const invocation& args, const json& user) {
  print_listing(args.as_json(), user.dump(), user_rows(json::array({user})));
  return done;
}

/// Applies `change` and prints the user. Reading it again could fail: the change may end the caller's own
/// access. `condition` is the header that says whether the user must exist.
int change_user(const invocation& args, json user, const json& change,
                const std::string& condition = "If-Match") {
  args.send({"PUT", "/access/users/" + args.segment("name"), change.dump(), {{condition, "*"}}});
  for (auto field = change.begin(); field != change.end(); ++field)
    if (field.key() == "password")
      user["password"] = !field->is_null();
    else if (*field == 0 || field.key() == "old_password")
      user.erase(field.key());
    else
      user[field.key()] = *field;
  return print_user(args, user);
}

/// Sends a request that ends the user or token in the parameter `name`. Prints that below `title`, and the tokens that have ended with it.
int revoke_and_list(const invocation& args, const request& what, const std::string& title,
                    const std::string& name) {
  const auto response = args.send(what);
  const auto result = parse_object(response.body);
  print_listing(args.as_json(), response.body, {{title}, {args.text(name)}});
  if (args.as_json())
    return done;
  const auto& listed = list_of(result, "revoked_tokens");
  for (const auto& token : listed)
    print_note("also revoked: the token " + text_of(token, "number") + " of " + text_of(token, "user") +
               (text_of(token, "label").empty() ? "" : " (" + text_of(token, "label") + ")"));
  if (const auto count = result.value("revoked", std::size_t{0}); count > listed.size())
    print_note("also revoked: " + std::to_string(count - listed.size()) + " more tokens");
  return done;
}

int remove_and_list(const invocation& args, const std::string& collection, const std::string& name) {
  return revoke_and_list(args, {"DELETE", collection + args.segment(name)}, "REMOVED", name);
}

bool role_exists(const invocation& args, const std::string& name) {
  const auto page = parse_object(args.send({"GET", "/access/roles"}).body);
  return std::ranges::any_of(list_of(page, "roles"),
                             [&](const json& role) { return text_of(role, "name") == name; });
}

/// Commas separate names, unless a role has the whole word as its name.
std::vector<std::string> role_names(const invocation& args, const std::string& name) {
  static_cast<void>(args.utf8(name));
  std::vector<std::string> names;
  for (const auto& word : args.list(name)) {
    const auto is_one = word.contains(',') && role_exists(args, word);
    for (auto& role : split_words(word, is_one ? "" : ","))
      names.push_back(std::move(role));
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

json user_settings(const invocation& args) {
  auto change = json::object();
  if (args.has("--role"))
    change["roles"] = role_names(args, "--role");
  if (args.has("--requests-per-second"))
    change["requests_per_second"] = args.number("--requests-per-second");
  if (args.has("--bytes-per-second"))
    change["bytes_per_second"] = args.number("--bytes-per-second");
  return change;
}

int run_user_list(const invocation& args) {
  const auto response = args.send({"GET", "/access/users"});
  print_listing(args.as_json(), response.body, user_rows(list_of(parse_object(response.body), "users")));
  return done;
}

int run_user_add(const invocation& args) {
  const auto if_exists = [&args](const json& existing) {
    if (!args.has("--if-absent"))
      throw std::runtime_error{"the user " + args.text("name") +
                               " already exists: change it with quorate user set"};
    return print_user(args, existing);
  };
  // Only to spare a prompt for the password.
  if (const auto existing = find_user(args); !existing.is_null())
    return if_exists(existing);
  auto change = user_settings(args);
  if (args.has("--password-file") || args.has("--ask-password"))
    change["password"] = read_new_password(args.text("--password-file"));
  const json user{
      {"name", args.utf8("name")}, {"roles", json::array()}, {"disabled", false}, {"password", false}};
  try {
    return change_user(args, user, change, "If-None-Match");
  } catch (const refused& failed) {
    if (failed.error != "precondition_failed")
      throw;
    return if_exists(existing_user(args));
  }
}

int run_user_set(const invocation& args) {
  const auto change = user_settings(args);
  if (change.empty())
    throw std::invalid_argument{"user set needs --role, --requests-per-second or --bytes-per-second"};
  return change_user(args, existing_user(args), change);
}

int run_user_passwd(const invocation& args) {
  const auto user = existing_user(args);
  auto change = json::object();
  if (args.has("--old-password-file"))
    change["old_password"] = read_new_password(args.text("--old-password-file"));
  change["password"] = args.has("--remove") ? json{} : json(read_new_password(args.text("--password-file")));
  return change_user(args, user, change);
}

int change_roles(const invocation& args, bool grant) {
  auto user = existing_user(args);
  const auto names = role_names(args, "roles");
  args.send({"PATCH", "/access/users/" + args.segment("name"),
             json{{grant ? "add_roles" : "remove_roles", names}}.dump()});
  auto roles = user.value("roles", std::vector<std::string>{});
  for (const auto& role : names)
    if (!grant)
      std::erase(roles, role);
    else if (!std::ranges::contains(roles, role))
      roles.push_back(role);
  user["roles"] = roles;
  return print_user(args, user);
}

int run_token_list(const invocation& args) {
  auto page = parse_object(args.send({"GET", "/access/tokens"}).body);
  auto shown = json::array();
  table rows{{"ID", "USER", "KIND", "EXPIRES", "LABEL"}};
  for (const auto& token : list_of(page, "tokens")) {
    if (args.has("user") && text_of(token, "user") != args.text("user"))
      continue;
    shown.push_back(token);
    rows.push_back({text_of(token, "number"), text_of(token, "user"),
                    token.value("login", false) ? "login" : "api",
                    time_text(std::time(nullptr) + token.value("expires_in_s", std::int64_t{0})),
                    text_of(token, "label")});
  }
  page["tokens"] = shown;
  print_listing(args.as_json(), page.dump(), rows);
  return done;
}

/// `target` creates or rotates a token.
int issue_token(const invocation& args, const std::string& target) {
  auto body = json::object();
  if (args.has("--expires-in"))
    body["expires_in_s"] = args.number("--expires-in");
  if (args.has("user"))
    body["user"] = args.utf8("user");
  if (args.has("--label"))
    body["label"] = args.utf8("--label");
  // Each attempt would generate another token.
  const request create{"POST", target, body.dump(), {}, false, repetition::never};
  auto to = args.settings().cluster();
  // Finds a node that responds, since the write gets only one attempt.
  static_cast<void>(ask(to, {"GET", "/access/me"}));
  if (!args.has("--output")) {
    print_result(args.as_json(), ask(to, create), "token");
    return done;
  }
  // Created first: a token is shown only once.
  const auto path = args.text("--output");
  const owned_descriptor file{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (file.get() < 0)
    throw_system_error(path + " cannot be created");
  json result;
  try {
    result = parse_object(ask(to, create).body);
    write_fully(file.get(), text_of(result, "token") + "\n", path);
  } catch (const std::exception&) {
    ::unlink(path.c_str());
    throw;
  }
  result.erase("token");
  print_result(args.as_json(), {200, result.dump(), {}}, "number");
  return done;
}

int run_whoami(const invocation& args) {
  const auto response = args.send({"GET", "/access/me"});
  const auto me = parse_object(response.body);
  const auto principal = text_of(me, "principal");
  print_listing(args.as_json(), response.body,
                {{"PRINCIPAL", "ROLES"}, {principal.empty() ? "anonymous" : principal, joined(me, "roles")}});
  return done;
}

int run_access_mode(const invocation& args) {
  if (!args.has("mode")) {
    print_result(args.as_json(), args.send({"GET", "/access/mode"}), "mode");
    return done;
  }
  const auto body = R"({"mode":")" + args.text("mode") + "\"}";
  args.send({"PUT", "/access/mode", body});
  print_result(args.as_json(), {200, body, {}}, "mode");
  return done;
}

int run_access_changes(const invocation& args) {
  const auto response = args.send({"GET", "/access/changes" + parameters({{"from", args.text("--from")}})});
  const auto page = parse_object(response.body);
  table rows{{"INDEX", "BY", "CHANGE"}};
  for (const auto& change : list_of(page, "changes"))
    rows.push_back({text_of(change, "index"), text_of(change, "by"), text_of(change, "what")});
  print_listing(args.as_json(), response.body, rows);
  return done;
}

}  // namespace

void add_user_commands(command& root) {
  const auto name = text_value("name", "Name of the user").required();
  const auto role = text_value("--role", "Roles, separated by commas; may be repeated").repeated();
  const auto roles = text_value("roles", "Names of roles").required().repeated();
  const auto requests =
      number_value("--requests-per-second", "Limit the requests per node; 0 removes the limit");
  const auto bytes = number_value("--bytes-per-second", "Limit the bytes per node; 0 removes the limit");
  const auto password =
      text_value("--password-file", "Read the password from this file, or - for standard input");

  auto& user = root.add("user", "Manage users", "quorate user add alice --role=writer");
  user.add("list", "List the users", "quorate user list", {}, run_user_list);
  user.add("show", "Show one user", "quorate user show alice", {name},
           [](const invocation& args) { return print_user(args, existing_user(args)); })
      .alias = "get";
  user.add("add", "Create a user", "quorate user add alice --role=writer --ask-password",
           {name, role, password, flag("--ask-password", "Prompt for a password"), requests, bytes,
            flag("--if-absent", "Succeed without a change if the user exists")},
           run_user_add);
  user.add("set", "Replace a user's roles or rate limits", "quorate user set alice --requests-per-second=100",
           {name, role, requests, bytes}, run_user_set);
  user.add("passwd", "Change a user's password; prompts for it by default", "quorate user passwd alice",
           {name, password,
            text_value("--old-password-file",
                       "Read your current password from this file, to change it with a token"),
            flag("--remove", "Remove the password")},
           run_user_passwd);
  user.add("grant", "Give roles to a user", "quorate user grant alice reader", {name, roles},
           [](const invocation& args) { return change_roles(args, true); });
  user.add("revoke", "Take roles from a user", "quorate user revoke alice writer", {name, roles},
           [](const invocation& args) { return change_roles(args, false); });
  user.add("disable", "Reject all requests of a user", "quorate user disable alice", {name},
           [](const invocation& args) {
             return change_user(args, existing_user(args), {{"disabled", true}});
           });
  user.add("enable", "Undo user disable", "quorate user enable alice", {name}, [](const invocation& args) {
    return change_user(args, existing_user(args), {{"disabled", false}});
  });
  user.add(
      "sync", "Give users exactly these roles, and disable those that an earlier sync has listed",
      "quorate user sync managed shop=writer metrics=observer",
      {text_value("mark", "A role without grants, which marks these users").required(),
       text_value("users", "NAME=ROLE,ROLE").required().repeated()},
      [](const invocation& args) {
        return sync_users(args, list_of(parse_object(args.send({"GET", "/access/users"}).body), "users"));
      });
  user.add("revoke-credentials",
           "Revoke a user's password, tokens and certificates, and the tokens that they have created",
           "quorate user revoke-credentials alice", {name}, [](const invocation& args) {
             return revoke_and_list(
                 args, {"PATCH", "/access/users/" + args.segment("name"), R"({"revoke_credentials":true})"},
                 "REVOKED", "name");
           });
  user.add("remove", "Delete a user, and revoke the tokens that the user has created",
           "quorate user remove alice", {name},
           [](const invocation& args) { return remove_and_list(args, "/access/users/", "name"); })
      .alias = "delete";

  auto& token = root.add("token", "Manage API tokens", "quorate token create alice");
  token.add("list", "List the tokens, without their secrets", "quorate token list alice",
            {text_value("user", "List only this user's tokens")}, run_token_list);
  const auto label = text_value("--label", "Say what the token is for");
  const auto lifetime = parameter{"--expires-in", value_type::seconds,
                                  "Lifetime, at most 365d (default: 30d; rotate keeps the expiry)"}
                            .between(1, 31'536'000);
  const auto output = text_value("--output", "Write the token to this new file, mode 0600, and print its ID");
  const auto id = number_value("id", "ID from token list").required();
  token.add("create", "Create a token and print it, this once",
            "quorate token create alice --expires-in=7d --output=alice.token",
            {text_value("user", "Owner of the token (default: yourself)"), label, lifetime, output},
            [](const invocation& args) { return issue_token(args, "/access/tokens"); });
  token.add("rotate", "Replace a token with a new one, and keep the tokens that it has created",
            "quorate token rotate 4711 --output=new.token", {id, label, lifetime, output},
            [](const invocation& args) {
              return issue_token(args, "/access/tokens/" + args.text("id") + "/rotate");
            });
  token
      .add("revoke", "Delete a token, and all tokens that it has created", "quorate token revoke 4711", {id},
           [](const invocation& args) { return remove_and_list(args, "/access/tokens/", "id"); })
      .alias = "delete";

  auto& access =
      root.add("access", "Show or change the access mode, and list past changes", "quorate access mode");
  access.add("mode", "Show or set whether requests need a user", "quorate access mode users",
             {text_value("mode", "New mode").one_of("users open")}, run_access_mode);
  access.add("changes", "List the changes to users, roles and tokens", "quorate access changes",
             {number_value("--from", "Start at this log index")}, run_access_changes);
  root.add("whoami", "Show the authenticated user and its roles", "quorate whoami", {}, run_whoami);
}

}  // namespace quorate::cli
