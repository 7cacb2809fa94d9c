// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/user_sync.hpp"

#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <ranges>

namespace quorate::cli {

namespace {

using role_list = std::vector<std::string>;

std::map<std::string, role_list> listed_users(const invocation& args) {
  std::map<std::string, role_list> users;
  static_cast<void>(args.utf8("users"));
  for (const auto& entry : args.list("users")) {
    const auto equals = entry.rfind('=');
    if (equals == std::string::npos || equals == 0 ||
        !users.emplace(entry.substr(0, equals), split_words(entry.substr(equals + 1), ",")).second)
      throw std::invalid_argument{"\"" + entry +
                                  "\" must have the form NAME=ROLE,ROLE, with a name of its own"};
  }
  return users;
}

}  // namespace

int sync_users(const invocation& args, const nlohmann::json& present) {
  const auto mark = args.utf8("mark");
  if (mark.contains('='))
    throw std::invalid_argument{"the first argument names the role that marks the users, so it has no \"=\""};
  const auto wanted = listed_users(args);
  auto to = args.settings().cluster();
  const auto roles = parse_object(ask(to, {"GET", "/access/roles"}).body);
  const auto& all = list_of(roles, "roles");
  const auto known =
      std::find_if(all.begin(), all.end(), [&](const auto& role) { return text_of(role, "name") == mark; });
  if (known == all.end())
    ask(to, {"PUT", "/access/roles/" + args.segment("mark"), R"({"grants":[]})"});
  else if (!list_of(*known, "grants").empty())
    throw std::runtime_error{"the role " + mark +
                             " has grants, so it cannot mark the users; choose another name"};
  const auto marked = std::vector<nlohmann::json>(present.begin(), present.end()) |
                      std::views::filter([&](const nlohmann::json& user) {
                        return std::ranges::contains(user.value("roles", role_list{}), mark);
                      }) |
                      std::ranges::to<std::vector<nlohmann::json>>();
  const auto is_retired = [](const nlohmann::json& user) {
    return user.value("disabled", false) && user["roles"].size() == 1;
  };
  nlohmann::json outcome{{"set", wanted.size()}, {"disabled", nlohmann::json::array()}};
  for (auto [name, own] : wanted) {
    own.push_back(mark);
    nlohmann::json change{{"roles", own}};
    // A user whom an administrator has disabled still has roles, and stays so.
    if (own.size() > 1 && std::ranges::any_of(marked, [&](const auto& user) {
          return user["name"] == name && is_retired(user);
        }))
      change["disabled"] = false;
    ask(to, {"PUT", "/access/users/" + percent_encoded(name), change.dump()});
  }
  for (const auto& user : marked)
    if (const auto name = text_of(user, "name"); !wanted.contains(name) && !is_retired(user)) {
      const nlohmann::json change{{"roles", role_list{mark}}, {"disabled", true}};
      ask(to, {"PUT", "/access/users/" + percent_encoded(name), change.dump(), {{"If-Match", "*"}}});
      outcome["disabled"].push_back(name);
      print_note("disabled " + name + ", who is not listed");
    }
  print_fields(args.as_json(), outcome);
  return done;
}

}  // namespace quorate::cli
