// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/web_origin.hpp"

#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/number.hpp"

#include <cstdint>
#include <optional>

namespace quorate {

namespace {

/// Returns "host", "host:port" or "[IPv6 address]:port" as a browser writes it, or nothing if it is malformed.
std::optional<std::string> origin_authority(const url_parts& url) {
  const std::uint16_t default_port = url.scheme == "https" ? 443 : 80;
  auto port = default_port;
  if (url.has_credentials || (url.port && (!encoding::parse_number(*url.port, port) || port == 0)))
    return std::nullopt;
  // To a browser, localhost and 127.0.0.1 are different origins.
  auto host = url.host == "localhost" ? std::optional{url.host} : ip_address(url.host);
  if (!host)
    host = host_name(url.host);
  if (!host)
    return std::nullopt;
  return (host->contains(':') ? '[' + *host + ']' : *host) +
         (port == default_port ? "" : ':' + std::to_string(port));
}

}  // namespace

std::string normalize_origin(std::string& text) {
  text.erase(0, text.find_first_not_of(' '));
  text.erase(text.find_last_not_of(' ') + 1);
  for (auto& c : text)
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (text.contains('*'))
    return R"(has a wildcard; list each origin, such as "https://app.example.com")";
  if (text == "null" || text.starts_with("file:"))
    return "would admit sandboxed pages of any site; serve the page over HTTP and list its origin";
  if (!text.starts_with("https://") && !text.starts_with("http://"))
    return R"(must begin with https:// or http://, as in "https://app.example.com")";
  const auto url = split_url(text);
  const auto authority = url.and_then(origin_authority);
  if (!url || !authority)
    return R"(is not one origin such as "https://app.example.com:8443"; write an international name as xn--...)";
  text = url->scheme + "://" + *authority;
  if (!url->is_root())
    return "has a path, but an origin covers a whole site; write " + quoted(text);
  return {};
}

}  // namespace quorate
