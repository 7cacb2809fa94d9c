// SPDX-License-Identifier: BSD-3-Clause
// GET /cluster.
#include "runtime/ports/http/pages/pages.hpp"

#include "runtime/ports/http/http_options.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

page_result get_cluster(const page_request&, const edge_backend& backend) {
  return http_answer{.body = backend.monitor->cluster()};
}

page_result get_peers(const page_request&, const edge_backend& backend) {
  auto cluster = nlohmann::json::parse(backend.monitor->cluster());
  return http_answer{.body = nlohmann::json{{"name", cluster["name"]}, {"peers", cluster["peers"]}}.dump()};
}

}  // namespace quorate::pages
