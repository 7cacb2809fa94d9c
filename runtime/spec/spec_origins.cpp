// SPDX-License-Identifier: BSD-3-Clause
// Reads the origins of the web pages that may call the HTTP API.
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/spec/spec_reader.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Returns "host", "host:port" or "[IPv6 address]:port" as a browser writes it, or nothing if it is malformed.
std::optional<std::string> origin_authority(std::string_view text, std::uint16_t default_port) {
  auto port = default_port;
  if (const auto colon = text.rfind(':'); colon != std::string_view::npos && !text.ends_with(']')) {
    if (!encoding::parse_number(text.substr(colon + 1), port) || port == 0)
      return std::nullopt;
    text = text.substr(0, colon);
  }
  const auto bracketed = text.starts_with('[') && text.ends_with(']');
  if (bracketed)
    text = text.substr(1, text.size() - 2);
  // To a browser, localhost and 127.0.0.1 are different origins.
  auto host = text == "localhost" ? std::optional{std::string{text}} : ip_address(text);
  if (!host)
    host = host_name(text);
  if (!host || bracketed != host->contains(':'))
    return std::nullopt;
  return (bracketed ? '[' + *host + ']' : *host) + (port == default_port ? "" : ':' + std::to_string(port));
}

/// Rewrites `text` as a browser sends it in the Origin header. Returns what is wrong with it, or an empty string.
std::string normalize_origin(std::string& text) {
  text.erase(0, text.find_first_not_of(' '));
  text.erase(text.find_last_not_of(' ') + 1);
  for (auto& c : text)
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (text.contains('*'))
    return R"(has a wildcard; list each origin, such as "https://app.example.com")";
  if (text == "null" || text.starts_with("file:"))
    return "would admit sandboxed pages of any site; serve the page over HTTP and list its origin";
  const auto is_secure = text.starts_with("https://");
  const std::string scheme = is_secure ? "https://" : "http://";
  if (!text.starts_with(scheme))
    return R"(must begin with https:// or http://, as in "https://app.example.com")";
  const auto end = std::min(text.find_first_of("/?#", scheme.size()), text.size());
  const auto authority = origin_authority(std::string_view{text}.substr(scheme.size(), end - scheme.size()),
                                          is_secure ? 443 : 80);
  if (!authority)
    return R"(is not one origin such as "https://app.example.com:8443"; write an international name as xn--...)";
  if (end < text.size() && text.substr(end) != "/")
    return "has a path, but an origin covers a whole site; write " + quoted(scheme + *authority);
  text = scheme + *authority;
  return {};
}

}  // namespace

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

}  // namespace quorate
