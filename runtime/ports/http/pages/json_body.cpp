// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/json_body.hpp"

#include "actors/wording.hpp"
#include "runtime/base/json/user_json.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

using nlohmann::json;

json parse_json_body(std::string_view body) {
  return encoding::parse_user_json(body).value_or(json::value_t::discarded);
}

append_fault json_fault_of(std::string_view body) {
  const auto parsed = encoding::parse_user_json(body);
  return parsed ? append_fault{"malformed_json", "The body must be a JSON object."}
                : append_fault{parsed.error().code, "The body " + parsed.error().message + "."};
}

http_answer body_error_answer(const append_fault& fault) {
  return error_answer(fault.code == "too_large" ? http_error::too_large : bad_body_error(fault.code),
                      fault.message);
}

std::optional<http_answer> refuse_unknown_fields(const json& object,
                                                 std::initializer_list<std::string_view> known) {
  for (const auto& field : object.items())
    if (!std::ranges::contains(known, field.key()))
      return error_answer(http_error::unknown_field,
                          "Unknown field " + in_quotes(field.key()) + "; the body may have: " +
                              listed(std::vector<std::string>(known.begin(), known.end())) + ".");
  return std::nullopt;
}

bool is_integer_between(const json& value, std::uint64_t low, std::uint64_t high) {
  return value.is_number_unsigned() && value.get<std::uint64_t>() >= low &&
         value.get<std::uint64_t>() <= high;
}

void set_bytes_field(nlohmann::ordered_json& object, const std::string& name, const std::string& bytes) {
  if (is_utf8(bytes))
    object[name] = bytes;
  else
    object[name + "_base64"] = encoding::to_base64(bytes);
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
