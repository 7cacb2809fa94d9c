// SPDX-License-Identifier: BSD-3-Clause
// `quorate schema`: the types that the cluster has recorded for its program.
#include "actors/wording.hpp"
#include "runtime/cli/actor_scopes.hpp"
#include "runtime/cli/group_repairs.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <fstream>
#include <iostream>
#include <sstream>

namespace quorate::cli {

namespace {

int run_schema_show(const invocation& args) {
  auto to = args.settings().cluster();
  const auto schema = parse_object(ask(to, {"GET", "/schema"}).body);
  if (list_of(schema, "parts").empty())
    throw std::runtime_error{"the cluster has recorded no schema; that needs actors, and feature level 10"};
  print(schema.dump(args.as_json() ? -1 : 2) + "\n");
  return done;
}

nlohmann::json read_schema_file(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::ostringstream text;
  if (!(text << (path == "-" ? std::cin.rdbuf() : file.rdbuf())))
    throw std::invalid_argument{quorate::quoted(path) + " is empty, or cannot be read"};
  auto schema = parse_argument("file", text.view());
  if (!schema.is_object() || list_of(schema, "parts").empty())
    throw std::invalid_argument{quorate::quoted(path) + " is not the output of a program's --print-schema"};
  return schema;
}

int run_schema_replace(const invocation& args) {
  const auto schema = read_schema_file(args.text("file"));
  auto to = args.settings().cluster();
  std::uint64_t count = 0;
  // One at a time, because a request has a limit.
  for (const auto& part : list_of(schema, "parts")) {
    const nlohmann::json one{{"parts", nlohmann::json::array({part})}};
    count += parse_object(ask(to, {"PUT", "/schema", one.dump()}).body).value("count", std::uint64_t{0});
  }
  return print_repaired(args, count);
}

int run_schema_forget(const invocation& args) {
  const auto target =
      "/actors/type" + parameters({{"actor", args.text("actor")}, {"name", args.text("name")}});
  std::uint64_t count = 0;
  for (const auto& scope : actor_scopes(args))
    count += repair_groups(scope, "DELETE", target, "");
  if (count == 0)
    throw refusal(404, "No group has recorded a type for a map, value or event of this name.");
  return print_repaired(args, count);
}

}  // namespace

void add_schema_commands(command& root) {
  auto& schema = root.add("schema", "Show and correct the types that the cluster has recorded",
                          "quorate schema show > schema.json");
  schema.add("show", "Print the schema, for a program's --check-schema", "quorate schema show > schema.json",
             {}, run_schema_show);
  schema
      .add("replace", "Replace a wrong record, and print the number of replaced parts",
           "quorate schema replace schema.json",
           {text_value("file", "The output of the right program's --print-schema, or - for standard input")
                .required()},
           run_schema_replace)
      .with_details(
          "It converts no data. That program can start afterwards, and one that contradicts it cannot.");
  schema.add_data("forget", "Forget the type that a map, value or event got at its first write",
                  "quorate schema forget carts items",
                  {text_value("actor", "Name of the actor").required(),
                   text_value("name", "Name of the map, value or event").required(),
                   outside_keyspaces_flag()},
                  run_schema_forget);
}

}  // namespace quorate::cli
