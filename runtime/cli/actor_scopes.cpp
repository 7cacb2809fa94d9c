// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/actor_scopes.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

parameter outside_keyspaces_flag() {
  return flag("--outside-keyspaces", "Only group 0, which has the actors without a keyspace");
}

std::vector<common> actor_scopes(const invocation& args) {
  if (args.has("--keyspace") && args.has("--outside-keyspaces"))
    throw std::invalid_argument{"--keyspace excludes --outside-keyspaces"};
  std::vector scopes{args.settings()};
  if (args.has("--keyspace") || args.has("--outside-keyspaces"))
    return scopes;
  auto to = scopes.front().cluster();
  const auto response = to.ask({"GET", "/keyspaces"});
  if (response.status == 403)
    throw std::runtime_error{
        "this user may not list the keyspaces; add --keyspace=NAME or --outside-keyspaces"};
  if (response.status != 200)
    throw refused{response};
  const auto page = parse_object(response.body);
  for (const auto& keyspace : list_of(page, "keyspaces")) {
    const auto machine = text_of(keyspace, "machine");
    if (machine == "key_value" || machine == "append_log")
      continue;
    auto scope = scopes.front();
    scope.keyspace = text_of(keyspace, "name");
    // Only a request tells whether a custom machine has actors.
    if (machine == "services" || to.ask({"GET", scope.scoped("/actors/backlog")}).status / 100 != 4)
      scopes.push_back(std::move(scope));
  }
  return scopes;
}

common named_actor_scope(const invocation& args) {
  auto scopes = actor_scopes(args);
  if (scopes.size() > 1)
    throw std::invalid_argument{"keyspaces have actors too; add --keyspace=" + scopes[1].keyspace +
                                (scopes.size() > 2 ? " or another one," : "") + " or --outside-keyspaces"};
  return std::move(scopes.front());
}

}  // namespace quorate::cli
