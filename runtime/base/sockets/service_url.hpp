// SPDX-License-Identifier: BSD-3-Clause
// The URLs at which etcd's flags and API place a server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

struct service_url {
  std::string text;  ///< as it was written
  bool is_encrypted = false;
  std::string host = {};  ///< in the spelling of `ip_address` or `host_name`; empty for a Unix socket
  std::uint16_t port = 0;
  std::string socket_path = {};

  /// "host:port"
  [[nodiscard]] std::string address() const;
  /// Whether only this machine can reach it.
  [[nodiscard]] bool is_local() const;
};

/// Accepts http[s]://HOST:PORT, where no host means 0.0.0.0, and unix[s]://PATH.
[[nodiscard]] std::optional<service_url> parse_service_url(std::string_view text);
/// The same, with the host that another node dials. It cannot dial port 0, which a Unix socket also has.
[[nodiscard]] std::optional<service_url> parse_peer_url(std::string_view text);

/// The items of a list with commas, without surrounding white space. Empty items are dropped.
[[nodiscard]] std::vector<std::string> comma_separated(std::string_view list);
[[nodiscard]] std::string joined_urls(const std::vector<service_url>& urls);

}  // namespace quorate
