// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/collector_place.hpp"

#include "runtime/base/sockets/ip_address.hpp"

#include <algorithm>

namespace quorate {

std::optional<collector_place> read_collector(std::string_view url) {
  constexpr std::string_view scheme = "http://";
  if (!url.starts_with(scheme))
    return std::nullopt;
  url.remove_prefix(scheme.size());
  const auto slash = url.find('/');
  const auto place = split_endpoint(url.substr(0, slash));
  const auto is_visible = [](char c) { return c > ' ' && c < '\x7f'; };
  if (slash == std::string_view::npos || !place || place->first.empty() ||
      !std::ranges::all_of(url, is_visible))
    return std::nullopt;
  return collector_place{place->first, std::to_string(place->second), std::string{url.substr(slash)}};
}

}  // namespace quorate
