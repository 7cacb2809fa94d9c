// SPDX-License-Identifier: BSD-3-Clause
// The syntax of "host:port" and "[IPv6 address]:port".
#pragma once

#include <optional>
#include <string_view>

namespace quorate {

struct host_port {
  std::string_view host;  ///< without brackets
  std::string_view port;
  bool bracketed = false;
};

/// Returns views into `text`, or nothing if it has no colon. Validates neither part; split_endpoint also parses the port.
[[nodiscard]] inline std::optional<host_port> split_host_port(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos)
    return std::nullopt;
  const auto host = text.substr(0, colon);
  const auto bracketed = host.starts_with('[') && host.ends_with(']');
  return host_port{bracketed ? host.substr(1, host.size() - 2) : host, text.substr(colon + 1), bracketed};
}

}  // namespace quorate
