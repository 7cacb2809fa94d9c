// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/change_body.hpp"

#include "actors/node_name.hpp"
#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace quorate {

namespace {

using nlohmann::json;
using fault = std::optional<append_fault>;

fault wrong(std::string_view field, std::string_view what) {
  return append_fault{"wrong_field", "The field " + in_quotes(field) + " must be " + std::string{what} + "."};
}

/// Takes the body apart, field by field. `take` says what is wrong with one; "?": there is no such field.
template <class Take>
fault read_fields(std::string_view body, std::string_view example, Take take) {
  const auto all = parse_json_body(body.empty() ? "{}" : body);
  if (all.is_discarded())
    return append_fault{"malformed_json",
                        json_fault_of(body).message +
                            " The body must be JSON without duplicate fields: " + std::string{example} + "."};
  if (!all.is_object())
    return append_fault{"wrong_field", "The body must be an object."};
  for (const auto& [name, value] : all.items()) {
    auto found = take(name, value);
    if (found && found->code == "?")
      return append_fault{"unknown_field",
                          "Unknown field " + in_quotes(name) + "; example: " + std::string{example} + "."};
    if (found)
      return found;
  }
  return std::nullopt;
}

fault read_text(std::string_view name, const json& value, std::string& out) {
  if (!value.is_string() || value.get_ref<const std::string&>().empty())
    return wrong(name, "a string");
  out = value.get<std::string>();
  return std::nullopt;
}

fault read_expect(const json& value, cluster_wish& out) {
  if (!value.is_number_unsigned())
    return wrong("expect", "an epoch number");
  out.expect = epoch_id{value.get<std::uint64_t>()};
  return std::nullopt;
}

const append_fault unknown{"?", {}};

bool is_place(std::string_view place) {
  return place.size() <= 262 && std::ranges::all_of(place, [](char c) {
           return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
                  std::string_view{".-_:[]%"}.find(c) != std::string_view::npos;
         });
}

}  // namespace

fault read_node_body(std::string_view body, member& out) {
  std::string host;
  std::uint64_t port = 0;
  const auto in_path = out.name;
  auto found = read_fields(body, R"({"name":"n4","host":"10.0.0.4","port":7104,"http":"10.0.0.4:8104"})",
                           [&](const std::string& name, const json& value) -> fault {
                             if (name == "name")
                               return read_text(name, value, out.name);
                             if (name == "host")
                               return read_text(name, value, host);
                             if (name == "http")
                               return read_text(name, value, out.http);
                             if (name == "port") {
                               if (!value.is_number_unsigned() || value.get<std::uint64_t>() > 65'535)
                                 return wrong(name, "a port number");
                               port = value.get<std::uint64_t>();
                               return std::nullopt;
                             }
                             if (name == "votes" || name == "standby") {
                               if (!value.is_boolean())
                                 return wrong(name, "true or false");
                               if (name == "standby" && value.get<bool>())
                                 out.purpose = observer_purpose::standby;
                               else if (name == "votes" && !value.get<bool>() &&
                                        out.purpose == observer_purpose::joining)
                                 out.purpose = observer_purpose::permanent;
                               return std::nullopt;
                             }
                             if (name == "id") {
                               if (!value.is_number_unsigned() || value.get<std::uint64_t>() > UINT32_MAX)
                                 return wrong(name, "a node ID");
                               out.id = node_id{value.get<std::uint32_t>()};
                               return std::nullopt;
                             }
                             if (name != "disk")
                               return unknown;
                             std::string text;
                             if (auto bad = read_text(name, value, text))
                               return bad;
                             const auto* end = text.data() + text.size();
                             const auto [last, error] = std::from_chars(text.data(), end, out.disk.value, 16);
                             if (last != end || error != std::errc{})
                               return wrong(name, "a hexadecimal number");
                             return std::nullopt;
                           });
  if (found)
    return found;
  if (out.name.empty())
    return append_fault{"missing_field", "The field \"name\" is missing."};
  if (!in_path.empty() && out.name != in_path)
    return wrong("name", "the same as the name in the path");
  if (!is_node_name(out.name))
    return wrong("name", "a name of " + std::string{node_name_rule});
  if (!is_place(host) || !is_place(out.http))
    return wrong(is_place(host) ? "http" : "host", "a host name or IP address");
  if (host.empty() != (port == 0))
    return append_fault{"missing_field", "The fields \"host\" and \"port\" must be given together."};
  if (!host.empty())
    out.address = host + ":" + std::to_string(port);
  return std::nullopt;
}

fault read_members_body(std::string_view body, cluster_wish& out) {
  auto found = read_fields(body, R"({"members":["n1","n2","n3"],"expect":6})",
                           [&](const std::string& name, const json& value) -> fault {
                             if (name == "expect")
                               return read_expect(value, out);
                             if (name != "members")
                               return unknown;
                             if (!value.is_array())
                               return wrong(name, "a list of names");
                             for (const auto& one : value)
                               if (auto bad = read_text(name, one, out.names.emplace_back()))
                                 return wrong(name, "a list of names");
                             return std::nullopt;
                           });
  if (!found && out.names.empty())
    return append_fault{"bad_members", "the member list must not be empty"};
  return found;
}

fault read_protocol_body(std::string_view body, cluster_wish& out) {
  auto found = read_fields(body, R"({"name":"paxos","options":{}})",
                           [&](const std::string& name, const json& value) -> fault {
                             if (name == "expect")
                               return read_expect(value, out);
                             if (name == "name")
                               return read_text(name, value, out.protocol);
                             if (name == "options")
                               return read_json_options(value, out.options);
                             return unknown;
                           });
  if (!found && out.protocol.empty())
    return append_fault{"missing_field", "The field \"name\" is missing."};
  // Members store and compare these texts, so only the registered spelling may leave this node.
  out.protocol = std::string{spelling::resolve(out.protocol, all_protocols(), &protocol::name)};
  if (const auto* known = find_protocol(out.protocol))
    out.options =
        spelling::respell_options(out.options, [&](const auto& some) { return !known->check_options(some); });
  return found;
}

fault read_level_body(std::string_view body, cluster_wish& out) {
  auto found = read_fields(body, R"({"level":2})", [&](const std::string& name, const json& value) -> fault {
    if (name == "expect")
      return read_expect(value, out);
    if (name != "level")
      return unknown;
    if (!value.is_number_unsigned() || value.get<std::uint64_t>() > UINT32_MAX)
      return wrong(name, "an integer");
    out.level = value.get<std::uint32_t>();
    return std::nullopt;
  });
  if (!found && out.level == 0)
    return append_fault{"missing_field", "The field \"level\" is missing."};
  return found;
}

}  // namespace quorate
