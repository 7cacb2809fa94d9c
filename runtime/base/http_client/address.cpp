// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/http_client/address.hpp"

#include "runtime/base/sockets/ip_address.hpp"

#include <strings.h>

#include <algorithm>
#include <stdexcept>

namespace quorate::http_client {

namespace {

bool remove_scheme(std::string_view& text, std::string_view scheme) {
  if (text.size() < scheme.size() || ::strncasecmp(text.data(), scheme.data(), scheme.size()) != 0)
    return false;
  text.remove_prefix(scheme.size());
  return true;
}

}  // namespace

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
  address out;
  auto rest = text;
  if (remove_scheme(rest, "https://"))
    out.scheme = url_scheme::https;
  else if (remove_scheme(rest, "http://"))
    out.scheme = url_scheme::http;
  else if (rest.contains("://"))
    throw invalid("a URL must start with https:// or http://");
  if (rest.ends_with('/'))
    rest.remove_suffix(1);
  if (const auto path = rest.find_first_of("/?#"); path != std::string_view::npos)
    throw invalid("remove " + std::string{rest.substr(path)});

  std::string authority{rest};
  if (out.scheme != url_scheme::unspecified && (rest.ends_with(']') || !rest.contains(':')))
    authority += out.scheme == url_scheme::https ? ":443" : ":80";
  const auto parts = split_endpoint(authority);
  if (!parts || parts->first.empty())
    throw invalid(authority.contains(':') ? "it must be host:port, with a port from 1 to 65535"
                                          : "it must be host:port");
  // A name stays a name, even "localhost": certificates and proxies tell it from its address.
  auto host = host_name(parts->first);
  if (!host)
    host = ip_address(parts->first);
  if (!host)
    throw invalid(parts->first + " is neither an IP address nor a host name");
  out.host = *host;
  out.port = parts->second;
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

std::string percent_encoded(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const auto c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
        std::string_view{"-._~"}.contains(c)) {
      out += c;
    } else {
      out += '%';
      out += digits[byte >> 4];
      out += digits[byte & 15];
    }
  }
  return out;
}

}  // namespace quorate::http_client
