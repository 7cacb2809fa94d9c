// SPDX-License-Identifier: BSD-3-Clause
// Replaces environment variables and placeholders in one value of a config file.
#pragma once

#include "actors/errors.hpp"

#include <map>
#include <string>
#include <string_view>
#include <variant>

namespace quorate {

/// Replacements by placeholder, braces included: "{i}".
using spec_placeholders = std::map<std::string_view, std::string>;

/// Returns the length of `text` up to and including the brace that closes its first one, or 0 if its line has none.
[[nodiscard]] std::size_t braced_length(std::string_view text);

/// Replaces `${NAME}`, `${NAME:-default}` and `placeholders`. The default applies if the variable is unset or
/// empty, and is expanded in turn; a variable's value never is. A failure's message names no key or position.
[[nodiscard]] std::variant<std::string, failure> expand_template(std::string_view text,
                                                                 const spec_placeholders& placeholders = {});

}  // namespace quorate
