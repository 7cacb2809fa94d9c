// SPDX-License-Identifier: BSD-3-Clause
// The routes that list, show and correct an actor's entities.
#include "actors/limits.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/entity_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/entity_json.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/paging.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <set>

namespace quorate::pages {

namespace {

/// `Query` is EntityList or Inspection.
template <class Query>
std::optional<http_answer> read_entity_page(const page_request& asked, Query& wanted, own_request& read) {
  if (auto wrong = read_paging(asked.query, limits::listed_entities_max, wanted))
    return wrong;
  return read_consistency(asked.query, read.request.kind);
}

std::optional<http_answer> refuse_entities(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_event_reader(asked, node))
    return refusal;
  return refuse_below_level(node, entity_admin_level, "Inspecting entities");
}

std::optional<http_answer> read_entity(const page_request& asked, const edge_backend& node,
                                       effect_wire::Selection& entity, own_request& call) {
  if (auto refusal = refuse_entities(asked, node))
    return refusal;
  const auto* key = asked.query.find("key");
  if (key == nullptr)
    return bad_parameter(R"(The parameter "key" is required; it names the entity.)");
  if (key->size() > limits::actor_key_bytes_max)
    return too_large_answer("key", "actor_key_bytes_max", limits::actor_key_bytes_max);
  entity.set_actor(std::string{asked.name});
  entity.set_key(*key);
  call.request.key = entity.actor() + '/' + *key;
  return std::nullopt;
}

template <class Page>
std::string next_field(const Page& page) {
  return R"("next":)" + (page.has_next() ? '"' + encoding::to_hex(page.next()) + '"' : "null");
}

http_answer entity_keys_answer(bool is_from_all_shards, std::uint32_t limit, std::string_view body) {
  const auto pages = is_from_all_shards ? split_responses(body) : std::vector{body};
  const auto page = pages ? merge_entity_keys(*pages, limit) : std::nullopt;
  if (!page)
    return unreadable_answer();
  std::string out = R"({"entities":[)";
  for (const auto* separator = "{"; const auto& key : page->keys()) {
    append_bytes_field(out += std::exchange(separator, ",{"), "key", key);
    out += '}';
  }
  return {.body = out + "]," + next_field(*page) + '}'};
}

http_answer entity_answer(const std::string& key, const replicated_actor& declared, bool is_first_page,
                          std::string_view body) {
  effect_wire::Entity page;
  if (!page.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  if (is_first_page && page.rows().empty() && page.timers().letters().empty())
    return error_answer(http_error::not_found,
                        "The actor stores nothing for the key " + in_quotes(key) + ".");
  std::string out = "{";
  append_bytes_field(out, "key", key);
  out += R"(,"rows":[)";
  for (const auto* separator = ""; const auto& row : page.rows())
    append_entity_row(out += std::exchange(separator, ","), row, declared);
  out += R"(],"timers":[)";
  for (const auto* separator = "{"; const auto& timer : page.timers().letters()) {
    append_bytes_field(out += std::exchange(separator, ",{"), "timer", timer.timer());
    append_number(out += R"(,"due_ms":)", timer.time_ms());
    append_json_string(out += R"(,"message":)", timer.type());
    out.append(",").append(stored_body_fields(timer.type(), timer.body())) += '}';
  }
  return {.body =
              out + (page.timers().has_next() ? R"(],"more_timers":true,)" : "],") + next_field(page) + '}'};
}

/// Reads the field `name` of a correction, or NAME_base64. Throws std::invalid_argument with a sentence.
std::optional<std::string> read_stored_field(const nlohmann::json& body, const std::string& name,
                                             const detail::stored_collection* declared,
                                             std::string (*encode)(const detail::stored_collection&,
                                                                   const nlohmann::json&)) {
  const auto raw = name + "_base64";
  if (body.contains(raw)) {
    auto bytes = body[raw].is_string() && !body.contains(name) ? from_base64(body[raw].get<std::string>())
                                                               : std::nullopt;
    if (!bytes)
      throw std::invalid_argument{"The field " + in_quotes(raw) + " must be base64, and replaces " +
                                  in_quotes(name) + "."};
    return bytes;
  }
  if (!body.contains(name))
    return std::nullopt;
  if (declared == nullptr)
    throw std::invalid_argument{"The actor's class declares no value or map of this name in `stored`. Check "
                                "the name, and whether it takes an entry. "
                                "Undeclared data needs " +
                                in_quotes(raw) + "."};
  try {
    return encode(*declared, body[name]);
  } catch (const std::invalid_argument& e) {
    throw std::invalid_argument{"The field " + in_quotes(name) +
                                " is not valid: " + json_error_text(e.what())};
  }
}

/// Sets the row and its version in `repair`, and returns the row. Throws std::invalid_argument with a sentence.
effect_wire::EntityRow read_correction(const nlohmann::json& body, const replicated_actor& actor,
                                       effect_wire::Repair& repair) {
  const auto text = [&](const char* name) {
    return body.contains(name) && body[name].is_string() ? std::optional{body[name].get<std::string>()}
                                                         : std::nullopt;
  };
  const auto name = text("name_base64") ? from_base64(text("name_base64").value_or("")) : text("name");
  const auto version = text("version") == "none"
                           ? std::string(sizeof(std::uint64_t), '\0')
                           : encoding::from_hex(text("version").value_or("")).value_or("");
  if (!name || version.size() != sizeof(std::uint64_t))
    throw std::invalid_argument{
        R"(The body needs the row's "name", and its "version" as the entity shows it, or "none" for a new row.)"};
  for (const auto& [field, value] : body.items())
    if (!std::set<std::string_view>{"name", "name_base64", "version", "entry", "entry_base64", "value",
                                    "value_base64", "erase"}
             .contains(field))
      throw std::invalid_argument{"Unknown field " + in_quotes(field) + "."};
  repair.set_version(byte_reader{version}.little<std::uint64_t>());
  effect_wire::EntityRow row;
  row.set_name(*name);
  const auto* declared = actor.find_stored(*name, body.contains("entry") || body.contains("entry_base64"));
  if (auto entry = read_stored_field(body, "entry", declared, stored_key_from_json))
    row.set_entry(std::move(*entry));
  if (auto value = read_stored_field(body, "value", declared, stored_value_from_json))
    row.set_value(std::move(*value));
  if (row.has_value() && declared != nullptr && !fits_stored_type(*declared, row.value()))
    throw std::invalid_argument{"The bytes are not a value of the type that the actor's class declares for " +
                                in_quotes(*name) + "."};
  if (row.has_value() == (body.contains("erase") && body["erase"] == true))
    throw std::invalid_argument{R"(The body needs either a "value" or "erase":true.)"};
  repair.set_row(row.SerializeAsString());
  return row;
}

}  // namespace

page_result get_entities(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_entities(asked, node))
    return std::move(*refusal);
  effect_wire::EntityList wanted;
  own_request read;
  if (auto wrong = read_entity_page(asked, wanted, read))
    return std::move(*wrong);
  wanted.set_actor(std::string{asked.name});
  if (const auto* prefix = asked.query.find("prefix"))
    wanted.set_prefix(*prefix);
  read.request.body = to_service(actor_service, std::string{entity_list_query} + wanted.SerializeAsString());
  read.answer = std::bind_front(
      entity_keys_answer, !asked.keyspace.empty() && asked.query.find("shard") == nullptr, wanted.limit());
  return read;
}

page_result get_entity(const page_request& asked, const edge_backend& node) {
  effect_wire::Inspection wanted;
  own_request read;
  if (auto wrong = read_entity(asked, node, *wanted.mutable_of(), read))
    return std::move(*wrong);
  if (auto wrong = read_entity_page(asked, wanted, read))
    return std::move(*wrong);
  read.request.body = to_service(actor_service, std::string{entity_query} + wanted.SerializeAsString());
  const replicated_actor declared{.name = {}, .stored = find_actor(hosted_actors(node), asked.name)->stored};
  read.answer = std::bind_front(entity_answer, wanted.of().key(), declared, wanted.from().empty());
  return read;
}

page_result put_entity_row(const page_request& asked, const edge_backend& node) {
  effect_wire::Request request;
  auto& repair = *request.mutable_repair();
  own_request write;
  if (auto wrong = read_entity(asked, node, *repair.mutable_of(), write))
    return std::move(*wrong);
  const auto body = parse_json_body(asked.body);
  if (body.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  effect_wire::EntityRow row;
  try {
    row = read_correction(body, *find_actor(hosted_actors(node), asked.name), repair);
  } catch (const std::invalid_argument& e) {
    return error_answer(http_error::wrong_field, e.what());
  }
  repair.set_action(effect_wire::Repair::CORRECT);
  write.request.kind = request_kind::write;
  write.request.body = encode_effects_request(request);
  if (write.request.key.size() + write.request.body.size() > limits::command_bytes_max)
    return too_large_answer("encoded value", "command_bytes_max", limits::command_bytes_max);
  const auto version = row.has_value() ? row_version(row.value()) : 0;
  write.answer = [version](std::string_view response) {
    // A shard below the level takes it for an unknown repair.
    if (effect_wire::Repaired done; !done.ParseFromString(std::string{response}) || done.count() == 0)
      return error_answer(http_error::not_spoken,
                          "The entity's shard has not reached feature level 9 yet; try again.");
    return http_answer{.body = R"({"version":")" + version_text(version) + R"("})"};
  };
  return write;
}

}  // namespace quorate::pages
