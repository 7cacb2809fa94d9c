// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/collector_place.hpp"

#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/number.hpp"

#include <cstdint>

namespace quorate {

std::optional<collector_place> read_collector(std::string_view url) {
  const auto parts = split_url(url);
  std::uint16_t port = 0;
  if (!parts || parts->scheme != "http" || parts->has_credentials || parts->host.empty() ||
      !encoding::parse_number(parts->port.value_or(""), port) || port == 0 || !parts->target.starts_with('/'))
    return std::nullopt;
  return collector_place{parts->host, std::to_string(port), parts->target};
}

}  // namespace quorate
