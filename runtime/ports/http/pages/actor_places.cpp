// SPDX-License-Identifier: BSD-3-Clause
// The routes that concern where an actor's data is: moving it, listing misplaced entries, and connecting a restored copy.
#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_repairs.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/paging.hpp"

namespace quorate::pages {

namespace {

std::optional<http_answer> refuse_without_actor(const page_request& asked, const edge_backend& node) {
  const auto* actor = asked.query.find("actor");
  return actor == nullptr ? bad_parameter(R"(The parameter "actor" is required.)")
                          : refuse_without_effects(node, actor);
}

http_answer misplaced_answer(std::string_view body) {
  effect_wire::Entity page;
  if (!page.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  std::string out = R"({"misplaced":[)";
  for (const auto& row : page.rows()) {
    append_bytes_field(out += out.back() == '[' ? "{" : ",{", "map", row.name());
    append_bytes_field(out += ',', "key", row.entry());
    append_json_string(out += R"(,"value_base64":)", base64(row.value()));
    out += '}';
  }
  return {.body = out + R"(],"next":)" +
                  (page.has_next() ? '"' + encoding::to_hex(page.next()) + '"' : "null") + '}'};
}

}  // namespace

page_result move_actor_data(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, schema_level, "Moving an actor").or_else([&] {
        return refuse_without_actor(asked, node);
      }))
    return std::move(*refusal);
  effect_wire::Repair repair;
  repair.mutable_of()->set_actor(*asked.query.find("actor"));
  repair.set_action(asked.keyspace.empty() ? effect_wire::Repair::MOVE : effect_wire::Repair::OPEN);
  const auto* given = asked.query.find("to");
  const auto target = given != nullptr ? *given : "";
  if (asked.keyspace.empty() == target.empty())
    return bad_parameter(
        R"(The parameter "to" names the keyspace. It is required outside keyspaces, and only there.)");
  if (asked.keyspace.empty()) {
    auto in_target = asked;
    in_target.keyspace = target;
    auto found = find_keyspace(in_target, node);
    if (auto* instead = std::get_if<page_result>(&found))
      return std::move(*instead);
    if (std::get<found_keyspace>(found).entry->settings.machine() != actor_machine_name)
      return bad_parameter("The keyspace " + in_quotes(target) + R"( does not have the machine "services".)");
    repair.set_name(target);
  }
  return repair_request(std::move(repair));
}

page_result get_misplaced_entries(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_without_actor(asked, node))
    return std::move(*refusal);
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_actor(*asked.query.find("actor"));
  own_request read{{}, misplaced_answer};
  if (auto wrong = read_paging(asked.query, limits::inspected_rows_max, wanted).or_else([&] {
        return read_consistency(asked.query, read.request.kind);
      }))
    return std::move(*wrong);
  if (asked.query.find("from") != nullptr && !asked.keyspace.empty() && asked.query.find("shard") == nullptr)
    return bad_parameter(R"(Each shard has its own pages, so "from" needs the parameter "shard".)");
  read.request.body = to_service(actor_service, std::string{misplaced_query} + wanted.SerializeAsString());
  return read;
}

page_result connect_actors(const page_request&, const edge_backend& node) {
  if (auto refusal = refuse_without_effects(node, nullptr))
    return std::move(*refusal);
  effect_wire::Repair repair;
  repair.set_action(effect_wire::Repair::CONNECT);
  return repair_request(std::move(repair));
}

}  // namespace quorate::pages
