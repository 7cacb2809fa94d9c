// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/service_url.hpp"

#include "runtime/base/sockets/host_port.hpp"
#include "runtime/base/sockets/ip_address.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace quorate {

std::string service_url::address() const {
  return endpoint(host, port);
}

bool service_url::is_local() const {
  return !socket_path.empty() || is_loopback(host);
}

std::optional<service_url> parse_service_url(std::string_view text) {
  constexpr std::size_t url_bytes_max = 300;
  const auto mark = text.find("://");
  if (mark == std::string_view::npos || text.size() > url_bytes_max ||
      !std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; }))
    return std::nullopt;
  std::string scheme{text.substr(0, mark)};
  std::ranges::transform(scheme, scheme.begin(), [](char c) { return static_cast<char>(std::tolower(c)); });
  auto rest = text.substr(mark + 3);
  service_url url{std::string{text}, scheme.ends_with('s')};
  if ((scheme == "unix" || scheme == "unixs") && !rest.empty()) {
    url.socket_path = rest;
    return url;
  }
  rest.remove_suffix(rest.ends_with('/') ? 1 : 0);
  const auto parts = split_host_port(rest);
  if ((scheme != "http" && scheme != "https") || !parts || parts->bracketed != parts->host.contains(':'))
    return std::nullopt;
  auto host = ip_address(parts->host.empty() ? "0.0.0.0" : parts->host);
  if (!host)
    host = host_name(parts->host);
  const auto* const end = parts->port.data() + parts->port.size();
  const auto port = std::from_chars(parts->port.data(), end, url.port);
  if (!host || port.ptr != end || port.ec != std::errc{})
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
