// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_template.hpp"

#include "actors/wording.hpp"

#include <algorithm>
#include <cstdlib>

namespace quorate {

namespace {

/// Before and after expansion. It also bounds the nesting of defaults.
constexpr std::size_t template_bytes_max = 1024;

bool is_variable_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
  });
}

/// `reference` is "${...}".
std::variant<std::string, failure> variable_value(std::string_view reference,
                                                  const spec_placeholders& placeholders) {
  const auto inner = reference.substr(2, reference.size() - 3);
  const auto separator = inner.find(":-");
  const std::string name{inner.substr(0, separator)};
  if (!is_variable_name(name))
    return failure{errc::bad_config,
                   quoted(reference) + " is not a variable: write ${NAME} or ${NAME:-default}"};
  const auto* value = std::getenv(name.c_str());
  if (separator != std::string_view::npos && (value == nullptr || *value == '\0'))
    return expand_template(inner.substr(separator + 2), placeholders);
  if (value == nullptr)
    return failure{errc::bad_config, "the environment variable " + shortened(name) +
                                         " is not set; set it, or write ${" + shortened(name) + ":-default}"};
  return std::string{value};
}

}  // namespace

std::size_t braced_length(std::string_view text) {
  std::size_t depth = 0;
  for (std::size_t at = 0; at < text.size() && text[at] != '\n'; ++at)
    if (text[at] == '{')
      ++depth;
    else if (text[at] == '}' && depth > 0 && --depth == 0)
      return at + 1;
  return 0;
}

std::variant<std::string, failure> expand_template(std::string_view text,
                                                   const spec_placeholders& placeholders) {
  std::string out;
  while (std::max(out.size(), text.size()) <= template_bytes_max) {
    if (text.empty())
      return out;
    const auto is_variable = text.starts_with("${");
    const auto is_placeholder = text.starts_with('{') && !placeholders.empty();
    const auto part = text.substr(0, is_variable || is_placeholder ? braced_length(text) : 1);
    if (part.empty())
      return failure{errc::bad_config, quoted(text) + " has no closing brace"};
    if (is_variable) {
      auto value = variable_value(part, placeholders);
      if (std::holds_alternative<failure>(value))
        return value;
      out += std::get<std::string>(value);
    } else if (!is_placeholder) {
      out += part;
    } else if (const auto found = placeholders.find(part); found != placeholders.end()) {
      out += found->second;
    } else {
      std::string known;
      for (const auto& placeholder : placeholders)
        known.append(placeholder.first).append(", ");
      return failure{errc::bad_config, quoted(part) + " is not known here; known: " + known + "${VARIABLE}"};
    }
    text.remove_prefix(part.size());
  }
  return failure{errc::bad_config, "is longer than " + std::to_string(template_bytes_max) + " bytes"};
}

}  // namespace quorate
