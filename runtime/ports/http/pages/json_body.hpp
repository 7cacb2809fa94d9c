// SPDX-License-Identifier: BSD-3-Clause
// Bodies that are small JSON objects.
#pragma once

#include "runtime/ports/http/http_answer.hpp"
#include "runtime/ports/http/pages/append_body.hpp"

#include <nlohmann/json.hpp>

#include <map>

namespace quorate {

/// The parsed body. It is discarded if the body is not JSON, repeats a field, or exceeds json_depth_max or json_values_max;
/// parsing stops at that point.
[[nodiscard]] nlohmann::json parse_json_body(std::string_view body);

/// Why parse_json_body discards the body, with the position. The code is `malformed_json`, `too_deep` or `too_large`.
[[nodiscard]] append_fault json_fault_of(std::string_view body);

/// The response to a rejected body.
[[nodiscard]] http_answer body_error_answer(const append_fault& fault);

/// An object of options: whole numbers and texts, as texts.
[[nodiscard]] std::optional<append_fault> read_json_options(const nlohmann::json& given,
                                                            std::map<std::string, std::string>& out);

}  // namespace quorate
