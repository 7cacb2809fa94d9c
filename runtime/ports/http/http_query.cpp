// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_query.hpp"

#include "actors/spelling.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/ports/http/http_target.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// These are true when they are given without a value, as in `?verbose`.
constexpr std::string_view switches[] = {"verbose",  "shards", "resume",  "empty", "keys_only", "count_only",
                                         "previous", "wait",   "ordered", "force", "all_nodes"};

std::string unsupported_parameter(std::string_view name, std::span<const std::string_view> known) {
  auto out = "The parameter " + in_quotes(name) + " is not supported by this endpoint";
  for (const auto& one : known)
    out.append(&one == known.data() ? "; it takes " : ", ").append(one);
  return out + ".";
}

}  // namespace

std::variant<http_query, std::string> http_query::parse(std::string_view text,
                                                        std::span<const std::string_view> known) {
  http_query result;
  while (!text.empty()) {
    const auto end = std::min(text.find('&'), text.size());
    const auto part = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (part.empty())
      continue;
    const auto equals = part.find('=');
    auto name = percent_decoded(part.substr(0, equals), true);
    if (!name || !is_utf8(*name))
      return "The parameter " + in_quotes(part.substr(0, equals)) + " has a name that cannot be decoded.";
    const auto family = name->substr(0, name->find('.')) + ".NAME";
    if (!std::ranges::contains(known, name->contains('.') ? family : *name)) {
      const auto resolved = spelling::resolve(*name, known);
      if (resolved == *name)
        return unsupported_parameter(*name, known);
      *name = resolved;
    }
    if (result.find(*name) != nullptr)
      return "The parameter \"" + *name + "\" is given more than once.";
    if (equals == part.npos && std::ranges::find(switches, *name) == std::end(switches))
      return "The parameter \"" + *name + "\" has no value.";
    auto value = percent_decoded(equals == part.npos ? "true" : part.substr(equals + 1), true);
    if (!value)
      return "The parameter \"" + *name + "\" has a value that cannot be decoded.";
    result.list_.push_back({std::move(*name), std::move(*value)});
  }
  return result;
}

const std::string* http_query::find(std::string_view name) const {
  const auto found = std::ranges::find(list_, name, &parameter::name);
  return found == list_.end() ? nullptr : &found->value;
}

std::vector<std::pair<std::string, std::string>> http_query::find_all(std::string_view prefix) const {
  std::vector<std::pair<std::string, std::string>> found;
  for (const auto& [name, value] : list_)
    if (name.starts_with(prefix))
      found.emplace_back(name.substr(prefix.size()), value);
  return found;
}

std::optional<std::string> http_query::read(std::string_view name, std::uint64_t low, std::uint64_t high,
                                            std::uint64_t& value) const {
  const auto* text = find(name);
  if (text == nullptr)
    return std::nullopt;
  std::uint64_t number = 0;
  const auto parsed = encoding::parse_number(*text, number) ? std::optional{number}
                                                            : spelling::parse_milliseconds(name, *text);
  if (parsed && *parsed >= low && *parsed <= high) {
    value = *parsed;
    return std::nullopt;
  }
  return "The parameter \"" + std::string{name} + "\" must be an integer from " + std::to_string(low) +
         " to " + std::to_string(high) +
         (name.ends_with("_ms") ? " milliseconds, or a duration such as 1.5s in that range." : ".");
}

std::optional<std::string> http_query::read_flag(std::string_view name, bool& value) const {
  const auto* text = find(name);
  if (text == nullptr)
    return std::nullopt;
  const auto flag = spelling::parse_flag(*text);
  if (!flag)
    return "The parameter \"" + std::string{name} + R"(" must be "true" or "false" (or 1 or 0).)";
  value = *flag;
  return std::nullopt;
}

}  // namespace quorate
