// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/custom_routes.hpp"

#include "runtime/ports/http/http_routes.hpp"

#include <algorithm>
#include <array>

namespace quorate {

bool is_reserved_route(const http_page& page) {
  using enum http_method;
  struct route {
    method_set methods;
    std::string_view path;
  };
  // These are as old as custom routes, so no program has one of them. Never add a row: that would stop the programs that
  // have it.
  static constexpr auto reserved = std::to_array<route>({
      {{post}, "/append_log"},
      {{get}, "/log"},
      {{get}, "/log/watch"},
      {{post}, "/log/trim"},
      {{post}, "/command"},
      {{post}, "/query"},
      {{get}, "/livez"},
      {{get}, "/readyz"},
      {{get}, "/healthz"},
      {{get}, "/metrics"},
      {{get}, "/console/"},
      {{get}, "/console/{name}"},
      {{get}, "/console/state"},
      {{get}, "/trace/{name}"},
      {{get, put}, "/log_level"},
      {{get}, "/cluster"},
      {{put}, "/balancer"},
      {{post}, "/cluster/nodes"},
      {{del}, "/cluster/nodes/{name}"},
      {{post}, "/cluster/nodes/{name}/replace"},
      {{put}, "/cluster/members"},
      {{put}, "/cluster/protocol"},
      {{put}, "/cluster/level"},
      {{get}, "/cluster/welcome"},
      {{get}, "/snapshot"},
      {{get, put, del}, "/kv/{name}"},
      {{get}, "/kv"},
      {{post}, "/kv/{name}/increment"},
      {{post}, "/compact"},
      {{get, put}, "/history"},
      {{post}, "/txn"},
      {{get}, "/watch"},
      {{get, post}, "/leases"},
      {{get, put, del}, "/leases/{name}"},
      {{get}, "/access/me"},
      {{get, put}, "/access/mode"},
      {{get}, "/access/users"},
      {{put, del}, "/access/users/{name}"},
      {{get}, "/access/roles"},
      {{put, del}, "/access/roles/{name}"},
      {{get, post}, "/access/tokens"},
      {{del}, "/access/tokens/{name}"},
      {{post}, "/access/login"},
      {{get}, "/access/changes"},
      {{get}, "/openapi.json"},
  });
  return std::ranges::any_of(
      reserved, [&](const route& one) { return one.path == page.path && one.methods.meets(page.methods); });
}

std::vector<std::string> custom_route_warnings(std::span<const http_page> pages) {
  const auto name_of = [](const http_page& page) {
    return text(page.methods) + " " + std::string{page.path};
  };
  std::vector<std::string> warnings;
  for (const auto& custom : pages) {
    if (!custom.is_custom)
      continue;
    std::string hidden;
    for (const auto& page : pages)
      if (!page.is_custom && page.methods.meets(custom.methods) && paths_overlap(page.path, custom.path))
        hidden += (hidden.empty() ? "" : ", ") + name_of(page);
    if (!hidden.empty())
      warnings.push_back("this program's endpoint " + name_of(custom) + " overlaps the built-in " + hidden +
                         "; clients that want the built-in one must send X-Quorate-Endpoint: built-in");
  }
  return warnings;
}

}  // namespace quorate
