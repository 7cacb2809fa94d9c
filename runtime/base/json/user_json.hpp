// SPDX-License-Identifier: BSD-3-Clause
// Parses the JSON that users give to a node or to the CLI.
#pragma once

#include "runtime/encoding/json_limits.hpp"

#include <nlohmann/json.hpp>

#include <expected>
#include <string>
#include <string_view>

namespace quorate::encoding {

struct json_fault {
  std::string_view code;  ///< malformed_json, too_deep or too_large
  std::string message;    ///< follows its subject, as in "is not valid JSON at byte 3 (line 1, column 3)"
};

/// Unlike the library's parser, it refuses a repeated field and a zero byte, and stops at the limits.
[[nodiscard]] std::expected<nlohmann::json, json_fault>
parse_user_json(std::string_view text, std::size_t values_max = limits::json_values_max);

}  // namespace quorate::encoding
