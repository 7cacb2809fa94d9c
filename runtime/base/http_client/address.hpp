// SPDX-License-Identifier: BSD-3-Clause
// Endpoints as users write them: URLs or host:port.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::http_client {

enum class url_scheme : std::uint8_t { unspecified, http, https };

struct address {
  std::string host;  ///< a lower-case name, or an IP address without brackets
  std::uint16_t port = 0;
  url_scheme scheme = url_scheme::unspecified;

  /// "host:port", with brackets around an IPv6 address.
  [[nodiscard]] std::string text() const;
  /// Whether the host is "localhost" or a loopback address.
  [[nodiscard]] bool is_local() const;
};

/// Parses "host:port", "[::1]:port" or "http[s]://host[:port][/]". Throws std::invalid_argument.
[[nodiscard]] address parse_address(std::string_view text);

/// Parses one or more addresses, separated by commas or white space. Throws std::invalid_argument.
[[nodiscard]] std::vector<address> parse_addresses(std::string_view list);

}  // namespace quorate::http_client
