// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/http/pages/json_body.hpp"

#include "runtime/edges/http/json_text.hpp"

#include <set>
#include <stdexcept>

namespace quorate {

using nlohmann::json;

json parse_json_body(std::string_view body) {
  std::vector<std::set<std::string>> names;
  const auto once = [&names](int, json::parse_event_t event, json& value) {
    if (event == json::parse_event_t::object_start)
      names.emplace_back();
    else if (event == json::parse_event_t::object_end)
      names.pop_back();
    else if (event == json::parse_event_t::key && !names.back().insert(value.get<std::string>()).second)
      throw std::invalid_argument{"twice"};
    return true;
  };
  try {
    return json::parse(body, once);
  } catch (const std::exception&) {
    return json::value_t::discarded;
  }
}

std::optional<append_fault> read_json_options(const json& given, std::map<std::string, std::string>& out) {
  if (!given.is_object())
    return append_fault{"wrong_field", "The field \"options\" must be an object."};
  for (const auto& [name, value] : given.items())
    if (value.is_string())
      out[name] = value.get<std::string>();
    else if (value.is_number_integer())
      out[name] = value.dump();
    else
      return append_fault{"wrong_field",
                          "The option " + in_quotes(name) + " must be an integer or a string."};
  return std::nullopt;
}

}  // namespace quorate
