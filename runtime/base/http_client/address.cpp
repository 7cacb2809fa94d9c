// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/http_client/address.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/number.hpp"

#include <algorithm>
#include <stdexcept>

namespace quorate::http_client {

std::string address::text() const {
  return endpoint(host, port);
}

bool address::is_local() const {
  const auto numeric = ip_address(host);
  return numeric && is_loopback(*numeric);
}

address parse_address(std::string_view text) {
  const auto invalid = [text](const std::string& cause) {
    return std::invalid_argument{"\"" + std::string{text} + "\" is not a valid endpoint: " + cause};
  };
  // The message must not repeat a password.
  if (const auto at = text.rfind('@'); at != std::string_view::npos)
    throw std::invalid_argument{"the endpoint " + std::string{text.substr(at + 1)} +
                                " must not contain credentials: put them into a curl config file"};
  const auto url = split_url((text.contains("://") ? "" : "//") + std::string{text});
  if (!url)
    throw invalid("it must be host:port or [IPv6 address]:port, in ASCII and without spaces");
  address out;
  if (url->scheme == "https" || url->scheme == "http")
    out.scheme = url->scheme == "https" ? url_scheme::https : url_scheme::http;
  else if (!url->scheme.empty())
    throw invalid("a URL must start with https:// or http://");
  if (!url->is_root())
    throw invalid("remove " + url->target);
  if (!url->port && url->scheme.empty())
    throw invalid("it must be host:port");
  const auto port = url->port.value_or(out.scheme == url_scheme::https ? "443" : "80");
  if (url->host.empty() || !encoding::parse_number(port, out.port) || out.port == 0)
    throw invalid("it must be host:port, with a port from 1 to 65535");
  // A name stays a name, even "localhost": certificates and proxies tell it from its address.
  auto host = host_name(url->host);
  if (!host)
    host = ip_address(url->host);
  if (!host)
    throw invalid(url->host + " is neither an IP address nor a host name");
  out.host = *host;
  return out;
}

std::vector<address> parse_addresses(std::string_view list) {
  std::vector<address> out;
  for (std::size_t at = 0; at < list.size();) {
    const auto end = std::min(list.find_first_of(", \t\r\n", at), list.size());
    if (end > at)
      out.push_back(parse_address(list.substr(at, end - at)));
    at = end + 1;
  }
  if (out.empty())
    throw std::invalid_argument{"\"" + std::string{list} +
                                "\" is not a valid endpoint: it must be host:port or a URL"};
  return out;
}

}  // namespace quorate::http_client
