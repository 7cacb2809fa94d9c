// SPDX-License-Identifier: BSD-3-Clause
// Bodies that are small JSON objects.
#pragma once

#include "runtime/ports/http/http_answer.hpp"
#include "runtime/ports/http/pages/append_body.hpp"

#include <nlohmann/json.hpp>

#include <initializer_list>
#include <map>

namespace quorate {

/// The parsed body. It is discarded if the body is not JSON, repeats a field, or exceeds json_depth_max or json_values_max;
/// parsing stops at that point.
[[nodiscard]] nlohmann::json parse_json_body(std::string_view body);

/// Why parse_json_body discards the body, with the position. The code is `malformed_json`, `too_deep` or `too_large`.
[[nodiscard]] append_fault json_fault_of(std::string_view body);

/// The response to a rejected body.
[[nodiscard]] http_answer body_error_answer(const append_fault& fault);

/// Returns the error if the object has a field that is not `known`.
[[nodiscard]] std::optional<http_answer> refuse_unknown_fields(const nlohmann::json& object,
                                                               std::initializer_list<std::string_view> known);

[[nodiscard]] bool is_integer_between(const nlohmann::json& value, std::uint64_t low, std::uint64_t high);

/// Sets the field `name`, or else NAME_base64 if the bytes are not UTF-8.
void set_bytes_field(nlohmann::ordered_json& object, const std::string& name, const std::string& bytes);

/// An object of options: whole numbers and texts, as texts.
[[nodiscard]] std::optional<append_fault> read_json_options(const nlohmann::json& given,
                                                            std::map<std::string, std::string>& out);

}  // namespace quorate
