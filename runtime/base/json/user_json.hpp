// SPDX-License-Identifier: BSD-3-Clause
// Parses the JSON that users give to a node or to the CLI.
#pragma once

#include "runtime/base/json/json_document.hpp"

#include <nlohmann/json.hpp>

namespace quorate::encoding {

/// Copies a value into the library's tree.
[[nodiscard]] nlohmann::json tree_of(const json_value& value);

/// See json_document::parse.
[[nodiscard]] std::expected<nlohmann::json, json_fault>
parse_user_json(std::string_view text, std::size_t values_max = limits::json_values_max);

}  // namespace quorate::encoding
