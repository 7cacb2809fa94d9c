// SPDX-License-Identifier: BSD-3-Clause
// The routes that show and correct the recorded types of a program.
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/schema/schema_json.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/actor_repairs.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

page_result get_schema(const page_request&, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  if (hosted_actors(node).empty())
    return http_answer{.body = "{}"};
  const auto rows = readable_actor_rows(*node.data);
  if (!rows)
    return error_answer(http_error::no_quorum, "This node is not ready; try another node.");
  return http_answer{.body = schema_to_json(read_schema(*rows))};
}

page_result put_schema(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, schema_level, "Replacing the schema"))
    return std::move(*refusal);
  auto given = schema_from_json(asked.body);
  if (!given || given->parts().empty())
    return error_answer(http_error::wrong_field,
                        "The body " + json_error_text(given.error_or("has no parts")));
  effect_wire::Repair repair;
  repair.set_action(effect_wire::Repair::REPLACE_SCHEMA);
  repair.set_row(given->SerializeAsString());
  return repair_request(std::move(repair));
}

page_result forget_stored_type(const page_request& asked, const edge_backend& node) {
  const auto* actor = asked.query.find("actor");
  const auto* name = asked.query.find("name");
  if (actor == nullptr || name == nullptr)
    return bad_parameter(R"(The parameters "actor" and "name" are required.)");
  if (auto refusal = refuse_below_level(node, schema_level, "Forgetting a type").or_else([&] {
        return refuse_without_effects(node, actor);
      }))
    return std::move(*refusal);
  effect_wire::Repair repair;
  repair.set_action(effect_wire::Repair::FORGET_TYPE);
  repair.mutable_of()->set_actor(*actor);
  repair.set_name(*name);
  return repair_request(std::move(repair));
}

}  // namespace quorate::pages
