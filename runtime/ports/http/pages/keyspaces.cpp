// SPDX-License-Identifier: BSD-3-Clause
// /keyspaces and /keyspaces/{keyspace}: creating, changing, describing, splitting and dropping keyspaces.
#include "actors/limits.hpp"
#include "actors/spelling.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/members/revision_floor.hpp"
#include "runtime/observe/shard_pages.hpp"
#include "runtime/observe/split_json.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/shard_room.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <cmath>
#include <set>

namespace quorate::pages {

namespace {

constexpr std::string_view keyspace_example =
    R"({"shards":12,"replicas":3,"machine":"key_value","protocol":"raft"})";
constexpr std::string_view split_body_example = R"({"shards":24})";
constexpr std::size_t keyspace_body_bytes_max = 4 * 1024;

/// Accepts 12, 12.0 and "12".
std::optional<std::uint32_t> count_in(const nlohmann::json& value, std::uint32_t most) {
  auto number = value.is_number() ? value.get<double>() : 0.0;
  if (std::uint32_t parsed = 0;
      value.is_string() && encoding::parse_number(value.get_ref<const std::string&>(), parsed))
    number = parsed;
  if (number < 1 || number > most || number != std::floor(number))
    return std::nullopt;
  return static_cast<std::uint32_t>(number);
}

/// Returns what is wrong with the field, or an empty string. The planner checks the names of machines and protocols.
std::string read_keyspace_field(const std::string& name, const nlohmann::json& value, shards::Keyspace& out) {
  const auto must_be = [&](const std::string& what) {
    return "The field " + in_quotes(name) + " must be " + what + ".";
  };
  if (name == "shards" && value.is_string() &&
      spelling::folded(value.get_ref<const std::string&>()) == "auto") {
    out.set_auto_shards(true);
  } else if (name == "shards" || name == "replicas") {
    const auto most = name == "shards" ? limits::shards_max : static_cast<std::uint32_t>(limits::members_max);
    const auto count = count_in(value, most);
    if (!count)
      return must_be("an integer from 1 to " + std::to_string(most) +
                     (name == "shards" ? R"(, or "auto")" : ""));
    name == "shards" ? out.set_shards(*count) : out.set_replicas(*count);
  } else if (name == "machine" || name == "protocol") {
    if (!value.is_string() || value.get_ref<const std::string&>().empty())
      return must_be("the name of a " + name);
    *(name == "machine" ? out.mutable_machine() : out.mutable_protocol()) = value.get<std::string>();
  } else if (name == "name") {
    if (value != out.name())
      return must_be("the same as the name in the path");
  } else {
    return "Unknown field " + in_quotes(name) + "; example: " + std::string{keyspace_example} + ".";
  }
  return {};
}

std::string read_split_field(const std::string& name, const nlohmann::json& value, shards::Keyspace& out) {
  if (name != "shards")
    return "Unknown field " + in_quotes(name) + "; example: " + std::string{split_body_example} + ".";
  const auto count = count_in(value, limits::shards_max);
  if (!count)
    return "The field " + in_quotes(name) + " must be an integer from 1 to " +
           std::to_string(limits::shards_max) +
           (value == "auto" ? R"(; to split automatically, send "auto" with PUT to the keyspace.)" : ".");
  out.set_shards(*count);
  return {};
}

std::optional<http_answer> read_keyspace_body(std::string_view body, std::string_view example,
                                              decltype(read_keyspace_field)& read_field,
                                              shards::Keyspace& out) {
  if (body.size() > keyspace_body_bytes_max)
    return too_large_answer("body", "keyspace_body_bytes_max", keyspace_body_bytes_max);
  if (body.find_first_not_of(" \t\r\n") == std::string_view::npos)
    return std::nullopt;
  const auto fields = parse_json_body(body);
  if (fields.is_discarded())
    return body_error_answer(json_fault_of(body));
  if (!fields.is_object())
    return error_answer(http_error::wrong_field,
                        "The body must be an object such as " + std::string{example} + ".");
  std::set<std::string> seen;
  for (const auto& [given, value] : fields.items()) {
    const auto name = spelling::folded(given);
    const auto fault = seen.insert(name).second
                           ? read_field(name, value, out)
                           : "The field " + in_quotes(name) + " is given more than once.";
    if (!fault.empty())
      return error_answer(http_error::wrong_field, fault);
  }
  return std::nullopt;
}

/// Lists all shards, or `only` that one.
nlohmann::ordered_json keyspace_json(const keyspace_entry& entry, const shard_view& view,
                                     std::optional<std::uint32_t> only = std::nullopt) {
  const auto described = status_of(entry, view);
  auto list = nlohmann::ordered_json::array();
  for (const auto& one : described.shards) {
    if (only && one.shard != *only)
      continue;
    list.push_back(shard_json(one));
    const auto& row = *entry.shards[one.shard];
    if (row.parent() != 0)
      list.back()["parent"] = row.parent();
    if (one.health.load && one.health.load->busy_percent != 0)
      list.back()["busy_percent"] = one.health.load->busy_percent;
    if (is_handover_pending(row, *view.map))
      list.back()["taking_over"] = true;
    if (row.pruning())
      list.back()["pruning"] = true;
  }
  nlohmann::ordered_json out{{"name", described.name},
                             {"machine", described.machine},
                             {"protocol", described.protocol},
                             {"replicas", described.replicas},
                             {"stable", described.stable}};
  if (described.dropping)
    out["dropping"] = true;
  add_split_json(described, out);
  if (std::ranges::any_of(list, [](const auto& shard) { return shard.contains("busy_percent"); }))
    out["node_cores"] = fewest_cores(view);
  if (const auto parents = std::ranges::count(view.map->parents(), described.name, &shards::Shard::keyspace);
      parents > 0)
    out["parents"] = parents;
  for (const auto& parent : view.map->parents())
    if (parent->keyspace() == described.name && !only)
      out["ancestors"].push_back(
          {{"group", parent->group()}, {"shard", parent->shard()}, {"shards", parent->shards()}});
  out["shards"] = std::move(list);
  add_identities(entry, out);
  return out;
}

http_answer keyspace_response(const nlohmann::ordered_json& body) {
  return {.body = body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

/// Operators need the placement most when the majority is lost, so without one they get this node's own view.
http_answer view_response(const page_request& asked, const nlohmann::ordered_json& body) {
  auto response = keyspace_response(body);
  response.fields.add("Cache-Control", "no-cache");
  response.fields.add("X-Quorate-Consistency", asked.keyspace_lookup == errc::ok ? "linearizable" : "local");
  return response;
}

shared_view view_of(const edge_backend& node) {
  return node.data->shards();
}

/// Returns what the handler must return before it may use the view: an error or a lookup.
std::optional<page_result> before_reading(const page_request& asked, const edge_backend& node,
                                          bool has_local_answer) {
  auto kind = request_kind::read;
  if (auto wrong = read_consistency(asked.query, kind))
    return std::move(*wrong);
  if (asked.keyspace_lookup == errc::moved)
    return moved_answer(view_of(node).get());
  if (asked.keyspace_lookup || kind == request_kind::read_local)
    return std::nullopt;
  return look_up_keyspaces{has_local_answer};
}

http_answer put_keyspace_answer(const std::string& name, const edge_backend& node,
                                const client_reply& reply) {
  if (reply.code == errc::invalid_command)
    return error_answer(http_error::wrong_field, reply.body.view());
  if (reply.code != errc::ok)
    return error_answer(reply.code, reply.body.view());
  const auto view = view_of(node);
  const auto* entry = view ? view->map->find(name) : nullptr;
  return keyspace_response(entry != nullptr ? keyspace_json(*entry, *view)
                                            : nlohmann::ordered_json{{"name", name}});
}

http_answer split_keyspace_answer(const std::string& name, const edge_backend& node,
                                  const client_reply& reply) {
  if (reply.code != errc::ok || reply.body.view() != keyspace_change_continues)
    return put_keyspace_answer(name, node, reply);
  const auto view = view_of(node);
  const auto* entry = view ? view->map->find(name) : nullptr;
  const auto why = entry != nullptr ? status_of(*entry, *view).split.why : "";
  auto response = keyspace_response(
      {{"status", "accepted"},
       {"state", "splitting"},
       {"detail", (why.empty() ? "" : why + "; ") + "GET /keyspaces/" + name + " shows the progress"}});
  response.status = 202;
  return response;
}

keyspace_change split_change(keyspace_admin::action what, const page_request& asked,
                             const edge_backend& node) {
  keyspace_change change;
  change.request.what = what;
  change.request.keyspace.set_name(std::string{asked.keyspace});
  change.answer = [name = std::string{asked.keyspace}, &node](const client_reply& reply) {
    return split_keyspace_answer(name, node, reply);
  };
  return change;
}

http_answer delete_keyspace_answer(const client_reply& reply) {
  if (reply.code != errc::ok)
    return error_answer(reply.code, reply.body.view());
  if (reply.body.view() != keyspace_change_continues)
    return {.body = R"({"status":"success"})"};
  return {
      .status = 202,
      .body =
          R"({"status":"accepted","state":"dropping","detail":"the keyspace is gone once all its shards have )"
          R"(ended; force=true does not wait for shards without a majority"})"};
}

}  // namespace

page_result get_keyspaces(const page_request& asked, const edge_backend& node) {
  const auto view = view_of(node);
  if (auto first = before_reading(asked, node, view != nullptr))
    return std::move(*first);
  if (!view)
    return error_answer(errc::not_founded, "This node has not joined a cluster yet.");
  auto list = nlohmann::ordered_json::array();
  for (const auto& [name, entry] : view->map->keyspaces())
    list.push_back(keyspace_json(entry, *view));
  nlohmann::ordered_json body{{"keyspaces", std::move(list)}};
  if (view->map->version() > 0)
    body["version"] = view->map->version();
  for (const auto& [settings, why] : node.data->waiting_keyspaces(*view))
    body["waiting"].push_back({{"name", settings.name()},
                               {"machine", settings.machine()},
                               {"protocol", settings.protocol()},
                               {"replicas", settings.replicas()},
                               {"shards", settings.shards()},
                               {"why", why}});
  return view_response(asked, body);
}

page_result get_keyspace(const page_request& asked, const edge_backend& node) {
  auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  if (auto first = before_reading(asked, node, known != nullptr))
    return std::move(*first);
  if (known == nullptr)
    return std::get<page_result>(std::move(found));
  const auto* key = asked.query.find("key");
  if (key == nullptr)
    return view_response(asked, keyspace_json(*known->entry, *known->view));
  const auto shard = shard_of(*key, known->entry->settings.shards());
  auto response = view_response(asked, keyspace_json(*known->entry, *known->view, shard));
  response.fields.add(shard_header, std::to_string(shard));
  return response;
}

page_result put_keyspace(const page_request& asked, const edge_backend& node) {
  if (!is_access_name(asked.keyspace))
    return error_answer(http_error::wrong_field,
                        in_quotes(asked.keyspace) +
                            " is not a valid keyspace name: use 1 to 32 characters from a-z, 0-9, - and _.");
  keyspace_change change;
  change.request.what = keyspace_admin::action::put;
  change.request.keyspace.set_name(std::string{asked.keyspace});
  change.request.keyspace.set_numbers_from(revision_floor(calendar_of(node).now_ms()));
  if (auto wrong =
          read_keyspace_body(asked.body, keyspace_example, read_keyspace_field, change.request.keyspace))
    return std::move(*wrong);
  change.answer = [name = std::string{asked.keyspace}, &node](const client_reply& reply) {
    return put_keyspace_answer(name, node, reply);
  };
  return change;
}

page_result delete_keyspace(const page_request& asked, const edge_backend&) {
  keyspace_change change;
  change.request.what = keyspace_admin::action::drop;
  change.request.keyspace.set_name(std::string{asked.keyspace});
  if (const auto fault = asked.query.read_flag("force", change.request.force))
    return bad_parameter(*fault);
  change.answer = delete_keyspace_answer;
  return change;
}

page_result post_keyspace_split(const page_request& asked, const edge_backend& node) {
  auto change = split_change(keyspace_admin::action::split, asked, node);
  if (const auto fault = asked.query.read_flag("force", change.request.force))
    return bad_parameter(*fault);
  if (auto wrong =
          read_keyspace_body(asked.body, split_body_example, read_split_field, change.request.keyspace))
    return std::move(*wrong);
  return change;
}

page_result delete_keyspace_split(const page_request& asked, const edge_backend& node) {
  return split_change(keyspace_admin::action::cancel_split, asked, node);
}

}  // namespace quorate::pages
