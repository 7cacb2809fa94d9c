// SPDX-License-Identifier: BSD-3-Clause
// The routes that erase entities and runs, and purge the nodes' files of them.
#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/actor_repairs.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

own_request erasure_request(effect_wire::Repair repair,
                            nlohmann::ordered_json (*describe)(const effect_wire::Repaired&)) {
  auto write = repair_request(std::move(repair));
  write.answer = [describe](std::string_view response) {
    effect_wire::Repaired done;
    if (!done.ParseFromString(std::string{response}) || !done.is_known())
      return error_answer(http_error::not_spoken,
                          "The shard has not reached feature level 10 yet; try again.");
    return http_answer{.body = describe(done).dump()};
  };
  return write;
}

page_result erase_selected_keys(const page_request& asked, const edge_backend& node, bool is_prefix) {
  if (auto refusal = refuse_event_reader(asked, node))
    return std::move(*refusal);
  if (auto refusal = refuse_below_level(node, erasure_level, "Erasing a key"))
    return std::move(*refusal);
  const std::string name = is_prefix ? "prefix" : "key";
  const auto* text = asked.query.find(name);
  if (text == nullptr || (is_prefix && text->empty()))
    return bad_parameter("The parameter \"" + name + "\" is required; it says what to erase.");
  if (text->size() > limits::actor_key_bytes_max)
    return too_large_answer(name, "actor_key_bytes_max", limits::actor_key_bytes_max);
  effect_wire::Repair repair;
  repair.set_action(effect_wire::Repair::ERASE_KEYS);
  repair.mutable_of()->set_actor(std::string{asked.name});
  *(is_prefix ? repair.mutable_name() : repair.mutable_of()->mutable_key()) = *text;
  auto write = erasure_request(std::move(repair), [](const effect_wire::Repaired& done) {
    return nlohmann::ordered_json{{"count", done.count()}, {"more", done.has_next()}};
  });
  if (!is_prefix)
    write.request.key = std::string{asked.name} + '/' + *text;
  return write;
}

std::optional<http_answer> read_purge_id(const page_request& asked, const edge_backend& node,
                                         bool is_required, std::uint64_t& id) {
  if (auto refusal = refuse_below_level(node, erasure_level, "A purge"))
    return refusal;
  if (const auto wrong = asked.query.read("id", 1, INT64_MAX, id))
    return bad_parameter(*wrong);
  if (id == 0 && is_required)
    return bad_parameter(R"(The parameter "id" is required; POST /actors/purge returns it.)");
  return std::nullopt;
}

}  // namespace

page_result erase_entity(const page_request& asked, const edge_backend& node) {
  return erase_selected_keys(asked, node, false);
}

page_result erase_entities(const page_request& asked, const edge_backend& node) {
  return erase_selected_keys(asked, node, true);
}

page_result begin_purge(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  if (auto wrong = read_purge_id(asked, node, !asked.keyspace.empty(), id))
    return std::move(*wrong);
  // Later purges must get higher IDs, so group 0 alone gives them out.
  if (id != 0 && asked.keyspace.empty())
    return bad_parameter(R"(The parameter "id" applies only to keyspaces.)");
  effect_wire::Repair repair;
  repair.set_action(effect_wire::Repair::PURGE);
  repair.set_version(id);
  return erasure_request(std::move(repair), [](const effect_wire::Repaired& done) {
    return nlohmann::ordered_json{{"id", done.purge()}};
  });
}

page_result purge_node(const page_request& asked, const edge_backend& node) {
  std::uint64_t id = 0;
  if (auto wrong = read_purge_id(asked, node, true, id))
    return std::move(*wrong);
  const auto progress = node.admin->purge(id);
  if (!progress)
    return error_answer(http_error::not_found, "This node stores nothing on disk.");
  return http_answer{.body = nlohmann::ordered_json{{"done", progress->obstacle.empty()},
                                                    {"waiting", progress->obstacle},
                                                    {"kept", progress->kept}}
                                 .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

}  // namespace quorate::pages
