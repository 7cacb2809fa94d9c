// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/service_url.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/number.hpp"

#include <algorithm>

namespace quorate {

std::string service_url::address() const {
  return endpoint(host, port);
}

bool service_url::is_local() const {
  return !socket_path.empty() || is_loopback(host);
}

std::optional<service_url> parse_service_url(std::string_view text) {
  constexpr std::size_t url_bytes_max = 300;
  const auto parts = text.size() <= url_bytes_max ? split_url(text) : std::nullopt;
  if (!parts)
    return std::nullopt;
  service_url url{std::string{text}, parts->scheme.ends_with('s')};
  if (parts->scheme == "unix" || parts->scheme == "unixs") {
    url.socket_path = text.substr(text.find("//") + 2);
    return url.socket_path.empty() ? std::nullopt : std::optional{url};
  }
  if ((parts->scheme != "http" && parts->scheme != "https") || parts->has_credentials || !parts->is_root())
    return std::nullopt;
  auto host = ip_address(parts->host.empty() ? "0.0.0.0" : parts->host);
  if (!host)
    host = host_name(parts->host);
  if (!host || !encoding::parse_number(parts->port.value_or(""), url.port))
    return std::nullopt;
  url.host = std::move(*host);
  return url;
}

std::optional<service_url> parse_peer_url(std::string_view text) {
  auto url = parse_service_url(text);
  // Recipes for a single member advertise the wildcard address, which Linux connects to loopback.
  if (url && (url->host.empty() || is_wildcard(url->host)))
    url->host = "127.0.0.1";
  return url;
}

std::vector<std::string> comma_separated(std::string_view list) {
  constexpr std::string_view blanks = " \t\r\n";
  std::vector<std::string> items;
  while (!list.empty()) {
    const auto item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), item.size() + 1));
    if (const auto first = item.find_first_not_of(blanks); first != std::string_view::npos)
      items.emplace_back(item.substr(first, item.find_last_not_of(blanks) + 1 - first));
  }
  return items;
}

std::string joined_urls(const std::vector<service_url>& urls) {
  std::string out;
  for (const auto& url : urls)
    out.append(out.empty() ? "" : ",").append(url.text);
  return out;
}

}  // namespace quorate
