// SPDX-License-Identifier: BSD-3-Clause
// Reads the origins of the web pages that may call the HTTP API.
#include "actors/wording.hpp"
#include "runtime/base/sockets/web_origin.hpp"
#include "runtime/spec/spec_reader.hpp"

namespace quorate {

status spec_reader::read_origins() {
  const std::string path = "cluster.allowed-origins";
  const auto* value = value_at(path);
  const auto count = value == nullptr ? 0 : caf::get<caf::config_value::list>(*value).size();
  for (std::size_t i = 0; i < count; ++i) {
    const auto at = path + "[" + std::to_string(i) + "]";
    const auto* text = caf::get_if<std::string>(value_at(at));
    if (text == nullptr)
      return fail(at, R"(must be a quoted origin such as "https://app.example.com", not )" +
                          std::string{described(*value_at(at))});
    const auto expanded = expand_template(*text, {});
    if (const auto* problem = std::get_if<failure>(&expanded))
      return fail(at, problem->message);
    auto& origin = spec_.allowed_origins.emplace_back(std::get<std::string>(expanded));
    if (const auto fault = normalize_origin(origin); !fault.empty())
      return fail(at, quoted(std::get<std::string>(expanded)) + " " + fault);
  }
  return {};
}

status spec_reader::read_allowed_hosts() {
  const std::string path = "cluster.allowed-hosts";
  const auto* value = value_at(path);
  const auto count = value == nullptr ? 0 : caf::get<caf::config_value::list>(*value).size();
  for (std::size_t i = 0; i < count; ++i) {
    const auto at = path + "[" + std::to_string(i) + "]";
    const auto* text = caf::get_if<std::string>(value_at(at));
    const auto expanded = expand_template(text != nullptr ? *text : "", {});
    if (const auto* problem = std::get_if<failure>(&expanded))
      return fail(at, problem->message);
    const auto& host = spec_.allowed_hosts.emplace_back(std::get<std::string>(expanded));
    const auto name = std::string_view{host}.substr(host.starts_with("*.") ? 2 : 0);
    if (host != "*" && (name.empty() || name.find_first_of(":/*, @") != std::string_view::npos))
      return fail(
          at,
          R"(must be a quoted host name without a scheme or port, such as "db.example.com", "*.example.com" or "*")");
  }
  return {};
}

}  // namespace quorate
