// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/host_filter.hpp"

#include <algorithm>
#include <cctype>

namespace quorate {

bool host_filter::allows(std::string_view header) const {
  // No top-level domain is a number.
  if (header.starts_with('[') || header.find_first_not_of("0123456789.:") == std::string_view::npos)
    return true;
  std::string host{header.substr(0, header.find(':'))};
  std::ranges::transform(host, host.begin(),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  if (host.ends_with('.'))
    host.pop_back();
  const auto top_level = std::string_view{host}.substr(host.rfind('.') + 1);
  if (top_level == "localhost")
    return true;
  if (allows_private_names &&
      (top_level == host || top_level == "svc" || top_level == "local" || top_level == "internal"))
    return true;
  return std::ranges::any_of(names, [&](std::string_view name) {
    return name == host || (name.starts_with('*') && host.ends_with(name.substr(1)));
  });
}

}  // namespace quorate
