// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// "http://127.0.0.1:4318/v1/traces": an IP address or a name, a port, a path.
struct collector_place {
  std::string host;
  std::string port;
  std::string path;
};
[[nodiscard]] std::optional<collector_place> read_collector(std::string_view url);

}  // namespace quorate
